package wrappers

import "testing"

// TestWrappers in tests/quickstart checks the packages with their installers.

func TestPythonVersion(t *testing.T) {
	for version, want := range map[string]string{
		"0.6.0":                               "0.6.0",
		"0.6.0-rc1":                           "0.6.0rc1",
		"0.6.0-beta.2":                        "0.6.0b2",
		"0.6.0-dev":                           "0.6.0.dev0",
		"0.6.0-dev.20270109205900.g325d5f12c": "0.6.0.dev20270109205900+g325d5f12c",
		"0.6.0-nightly":                       "",
	} {
		if got, err := pythonVersion(version); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v, want %q", version, got, err, want)
		}
	}
}
