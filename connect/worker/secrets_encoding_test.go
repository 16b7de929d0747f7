package worker

import (
	"errors"
	"testing"

	"github.com/moldau/moldau/internal/codec/textfile"
)

func TestSecretFilesAsSaved(t *testing.T) {
	for _, c := range []struct{ reference, saved, want string }{
		{"${dir:/s:pw}", "\ufeffgröße\r\n", "größe"},
		{"${dir:/s:pw}", "gr\xf6\xdfe\n", ""},
		{"${file:/s/p:pw}", "\ufeffpw=größe\r\n", "größe"},
		{"${file:/s/p:pw}", "pw=gr\xf6\xdfe\n", ""},
	} {
		s := Secrets{ReadFile: func(string) ([]byte, error) { return []byte(c.saved), nil }}
		got, _, err := s.Resolve(map[string]string{"password": c.reference})
		if got["password"] != c.want || errors.Is(err, textfile.ErrEncoding) != (c.want == "") {
			t.Errorf("%q: got %q, %v, want %q", c.saved, got, err, c.want)
		}
	}
}
