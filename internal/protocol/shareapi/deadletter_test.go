package shareapi

import (
	"strings"
	"testing"
)

func TestDeadLetterTopic(t *testing.T) {
	long, seen := strings.Repeat("a", 238), map[string]bool{}
	for _, source := range []string{"jobs", "__consumer_offsets", long + "a", long + "aa", long + "ab", "__" + long} {
		name := DeadLetterTopic(source)
		valid := len(name) <= 249 && strings.HasSuffix(name, "-share-dlq") && !strings.HasPrefix(name, "__")
		if !valid || seen[name] {
			t.Errorf("%s has the dead-letter topic %s", source, name)
		}
		seen[name] = true
	}
	if !seen["jobs-share-dlq"] || !seen[long+"a-share-dlq"] {
		t.Errorf("a name that fits was changed: %v", seen)
	}
}
