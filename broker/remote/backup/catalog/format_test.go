package catalog

import (
	"encoding/binary"
	"strings"
	"testing"
)

func TestNewerFormatNamesItsVersion(t *testing.T) {
	for version, want := range map[string]string{"7.1.0": "start moldau 7.1.0 or later", "": "start a newer moldau"} {
		object := Encode(map[string]string{"requiredVersion": version})
		object[4] = format + 1
		binary.BigEndian.PutUint32(object, checksum(object[4:]))
		err := Decode(object, new(Head))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %q", err, want)
		}
	}
}
