package worker

import "testing"

func TestMayRoute(t *testing.T) {
	const unwrap = "io.debezium.transforms.ExtractNewRecordState"
	for _, c := range []struct {
		class, field string
		want         bool
	}{{unwrap, "", false}, {unwrap, "destination", true}, {"RegexRouter", "", true}} {
		config := map[string]string{"transforms.a.type": c.class, "transforms.a.route.by.field": c.field}
		if mayRoute(config, "a") != c.want {
			t.Errorf("%+v", c)
		}
	}
}
