package groups

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

// The rows of other groups are ignored, so a space after a name must not make it another group.
func TestPlanWithSpaces(t *testing.T) {
	path := filepath.Join(t.TempDir(), "plan.csv")
	err := os.WriteFile(path, []byte("\ufeff g , t , 0 , 5\r\ng,t,1,6\r\n\"h \",t,0,7\r\n"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]offsets{
		"g":  {{Topic: "t", Index: 0}: 5, {Topic: "t", Index: 1}: 6},
		"h ": {{Topic: "t", Index: 0}: 7},
	}
	got, err := readPlan(path, []string{"g", "h "})
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}
