package topic

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadPlanAsSaved(t *testing.T) {
	const plan = `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[4,2],"log_dirs":["/b/","any"]}]}` + "\r\n"
	const parsed = "t-0 [4 2] map[4:/b]"
	for _, test := range []struct{ name, text, want string }{
		{"-", plan, parsed},
		{"bom", "\uFEFF" + plan, parsed},
		{"utf-16", "\xff\xfe" + strings.Join(strings.Split(plan, ""), "\x00") + "\x00", parsed},
		{"misspelled", strings.Replace(plan, "log_dirs", "logdirs", 1), `unknown field "logdirs"`},
		{"two", plan + plan, "more text follows"},
		{"generated", "Current partition replica assignment\n" + plan + "\nProposed partition reassignment configuration\n" + plan, "keep only the JSON"},
	} {
		name := test.name
		if name != "-" {
			name = filepath.Join(t.TempDir(), name)
			if err := os.WriteFile(name, []byte(test.text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		list, err := readPlan(name, strings.NewReader(test.text))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%s %v %v", list[0].Key(), list[0].To, list[0].Dirs)
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}
