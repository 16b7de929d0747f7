package tool

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/security/secprops"
)

// fileBytesMax limits the size of a properties, JSON or CSV file.
const fileBytesMax = 64 << 20

func readFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("cannot open %s: %w", path, admin.Cause(err))
	}
	defer file.Close()
	b, err := io.ReadAll(io.LimitReader(file, fileBytesMax+1))
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", path, admin.Cause(err))
	}
	if len(b) > fileBytesMax {
		return nil, fmt.Errorf("cannot read %s: the file is larger than %d MiB", path, fileBytesMax>>20)
	}
	return b, nil
}

// ReadText returns a text file as UTF-8, without a byte order mark and with "\n" as the line ending.
func ReadText(path string) (string, error) {
	b, err := readFile(path)
	if err != nil {
		return "", err
	}
	text, err := textfile.Decode(b)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), nil
}

// ReadProperties returns the properties of a file in file order, including duplicates.
func ReadProperties(path string) ([]properties.Property, error) {
	b, err := readFile(path)
	if err != nil {
		return nil, err
	}
	return secprops.Parse(path, strings.NewReader(string(b)))
}
