package file_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/file"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
)

func TestVerify(t *testing.T) {
	other := strings.Repeat("other\n", 500)
	for name, c := range map[string]struct {
		change func(text string) string
		lost   bool
	}{
		"restored":             {func(text string) string { return text[:500] }, true},
		"restored and written": {func(text string) string { return text[:500] + other }, true},
		"appended":             {func(text string) string { return text + other }, false},
		"truncated":            {func(string) string { return "" }, false},
		"rotated and written":  {func(string) string { return other }, false},
		"line deleted":         {func(text string) string { return strings.Replace(text, "line 70\n", "", 1) }, false},
		"line changed":         {func(text string) string { return strings.Replace(text, "line 70", "a longer line", 1) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			path, records := filepath.Join(t.TempDir(), "out"), numberedLines(100)
			task := conntest.OpenSink(t, file.Sink(), conntest.Config{"file": path})
			conntest.Check(t, task.Put(t.Context(), records))
			receipts := []sdk.Receipt{{From: records[0].From, Written: true}}
			conntest.Check(t, task.(sdk.Verifier).Verify(t.Context(), receipts))
			text, err := os.ReadFile(path)
			conntest.Check(t, err)
			conntest.Check(t, os.WriteFile(path, []byte(c.change(string(text))), 0o600))
			receipts[0].Written, receipts[0].Due = false, true
			conntest.Check(t, task.(sdk.Verifier).Verify(t.Context(), receipts))
			if (receipts[0].Loss != "") != c.lost {
				t.Errorf("the loss is %q", receipts[0].Loss)
			}
		})
	}
}
