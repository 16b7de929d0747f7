package transform_test

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/transform"
	"github.com/moldau/moldau/connect/sdk"
)

// Null in an optional field stays null, unless replace.null.with.default is true.
func TestNullWithDefault(t *testing.T) {
	s := &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{{Name: "n", Schema: &sdk.Schema{Type: sdk.Int32, Optional: true, Default: int32(7)}}}}
	for name, keys := range map[string][]string{
		"Cast$Value": {"spec=n:int64"}, "ExtractField$Value": {"field=n"}, "HeaderFrom$Value": {"fields=n", "headers=h", "operation=move"},
	} {
		for _, replace := range []string{"", "false", "true"} {
			config := map[string]string{"transforms": "x", "transforms.x.type": name}
			if replace != "" {
				config["transforms.x.replace.null.with.default"] = replace
			}
			for _, one := range keys {
				key, value, _ := strings.Cut(one, "=")
				config["transforms.x."+key] = value
			}
			chain, wrong := transform.Compile(config)
			if len(wrong) > 0 {
				t.Fatal(name, wrong)
			}
			r := &sdk.Record{Value: sdk.Data{Schema: s, Value: sdk.NewStruct(s)}}
			if _, err := chain.Apply(r); err != nil || strings.Contains(text(t, r), "7") != (replace == "true") {
				t.Errorf("%s with %q: got %s, %v", name, replace, text(t, r), err)
			}
		}
	}
}
