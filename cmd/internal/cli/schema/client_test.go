package schema

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/client/clikit"
)

// Schema files are accepted in the encodings that editors use. A file is rejected if its encoding
// would have to be guessed.
func TestSchemaFileEncodings(t *testing.T) {
	const want = "\"ö\"\n"
	for saved, wantErr := range map[string]string{
		want: "", "\ufeff" + want: "", "\xff\xfe\"\x00\xf6\x00\"\x00\n\x00": "", "\xfe\xff\x00\"\x00\xf6\x00\"\x00\n": "",
		"\n\"\xf6\"\n": "standard input: line 2 is not UTF-8", "\ufeff\r\n": "is empty",
	} {
		got, err := new(schemaFile).read(&clikit.App{In: strings.NewReader(saved)}, "-")
		if wantErr == "" && (err != nil || got.Schema != want) || wantErr != "" && (err == nil || !strings.Contains(err.Error(), wantErr)) {
			t.Errorf("%q: got %+v, %v", saved, got, err)
		}
	}
}
