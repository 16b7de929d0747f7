package identity

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/httpclient"
)

// ProbeTimeout limits a request to a metadata address on a host that shows no sign of that cloud.
const ProbeTimeout = 3 * time.Second

// FirmwareHas reports whether a field of the host's firmware description contains a text. That
// identifies a cloud without a request: there, a silent metadata service is down, and elsewhere it
// does not exist.
func FirmwareHas(field, text string) bool {
	value, err := os.ReadFile("/sys/class/dmi/id/" + field)
	return err == nil && strings.Contains(string(value), text)
}

// ReadFile returns the text of a small file, without a byte order mark and surrounding space. Its
// error omits the path, which may be a misplaced secret.
func ReadFile(path string) (string, error) {
	var text []byte
	f, err := os.Open(path)
	if err == nil {
		defer f.Close()
		text, err = httpclient.ReadBody(f, httpclient.DocumentBytesMax)
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return "", e.Err
	}
	if err != nil {
		return "", errors.New("the file is too large")
	}
	decoded, err := textfile.Decode(text)
	return strings.TrimSpace(decoded), err
}
