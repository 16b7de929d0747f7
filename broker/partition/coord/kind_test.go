package coord

import "testing"

func TestKindLookup(t *testing.T) {
	known := Kinds{{Topic: "__consumer_offsets", KeyType: 0}, {Topic: "__share_group_state", KeyType: 2}}
	for _, k := range known {
		if known.Of(k.Topic) != k || known.ByKeyType(k.KeyType) != k {
			t.Errorf("%s is not found by its topic and its key type", k.Topic)
		}
	}
	if known.Of("orders") != nil || known.ByKeyType(1) != nil {
		t.Error("an unknown topic or key type has a coordinator")
	}
}
