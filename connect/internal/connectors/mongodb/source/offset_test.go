package source

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/sdk"
)

// TestJavaOffsets reads the offsets that the Java connectors have stored, and writes them again.
func TestJavaOffsets(t *testing.T) {
	for name, f := range map[string]format{"default": &envelopes{}, "stream": &documents{}} {
		text, err := os.ReadFile("../testdata/peers/" + name + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			parts := strings.Split(line, "\t")
			parsed, _ := sdk.ParseJSON([]byte(parts[4]))
			stored := parsed.(map[string]any)
			at, err := f.restore(stored)
			if err != nil {
				t.Fatalf("%s: %v", parts[4], err)
			}
			if at.copying {
				continue
			}
			for field, value := range f.offset(at.token, false) {
				unknownTime := stored["sec"] == int64(-1) && field != "resume_token"
				if value != stored[field] && !unknownTime {
					t.Errorf("%s: %s is %v", parts[4], field, value)
				}
			}
		}
	}
}

// TestFieldRules checks that an excluded field does not appear in any form of an update.
func TestFieldRules(t *testing.T) {
	rules := fieldRules{{"*.*", []string{"a", "secret"}, ""}, {"shop.x", []string{"y", "old"}, "new"}}.of("shop", "x.y")
	for path, want := range map[string]string{
		"a": `a {"b": 2}`, "a.0": `a.0 {"b": 2}`, "a.secret": " null", "a.0.1.secret.x": " null",
		"a.b": `a.b {"secret": 1, "b": 2}`, "old.3": `new.3 {"secret": 1, "b": 2}`,
	} {
		name, v := rules.applyToPath(path, bson.D("secret", 1, "b", 2).Value())
		if got := fmt.Sprint(name, " ", bson.JSON{}.Text(v)); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}
