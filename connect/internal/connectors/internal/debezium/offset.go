package debezium

import "github.com/moldau/moldau/connect/sdk"

// InSnapshot reports whether an offset belongs to an initial snapshot that is not complete.
func InSnapshot(stored map[string]any) bool {
	return stored["snapshot"] != nil && stored["snapshot"] != false && stored["snapshot_completed"] != true && stored["last_snapshot_record"] != true
}

// Number reads an offset field that holds an integer. It returns 0 for a missing field.
func Number(offset map[string]any, name string) int64 {
	n, err := sdk.Cast(offset[name], sdk.Int64)
	if err != nil || n == nil {
		return 0
	}
	return n.(int64)
}

// StringList reads an offset field that holds a list of strings.
func StringList(offset map[string]any, name string) (out []string) {
	list, _ := offset[name].([]any)
	for _, one := range list {
		text, _ := one.(string)
		out = append(out, text)
	}
	return out
}

// AnyList converts strings for use in an offset.
func AnyList(list []string) []any {
	out := make([]any, len(list))
	for i, text := range list {
		out[i] = text
	}
	return out
}
