package apiv2

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/moldau/moldau/rest/internal/formats"
	"github.com/moldau/moldau/rest/internal/wire"
)

const (
	vendorPrefix = "application/vnd.kafka"
	defaultType  = vendorPrefix + ".v2+json"
)

func withoutParameters(mediaType string) string {
	name, _, _ := strings.Cut(mediaType, ";")
	return strings.ToLower(strings.TrimSpace(name))
}

// embedded returns the format in a media type such as application/vnd.kafka.avro.v2+json. The format is
// empty if the type is valid and names none.
func embedded(mediaType string) (format formats.Format, valid bool) {
	name, isVendor := strings.CutPrefix(mediaType, vendorPrefix)
	name, isJSON := strings.CutSuffix(name, "+json")
	if !isVendor || !isJSON {
		return "", mediaType == "application/json"
	}
	if name = strings.TrimSuffix(strings.TrimSuffix(name, ".v2"), ".v1"); name == "" {
		return "", true
	}
	format, valid = formats.Parse(name[1:])
	return format, valid && name[0] == '.' && format != formats.String
}

// contentFormat returns the format of the records in a request.
func contentFormat(r *wire.Request) (formats.Format, error) {
	given := withoutParameters(r.Header.Get("Content-Type"))
	format, valid := embedded(given)
	if !valid && given != "" && given != "application/octet-stream" {
		return "", wire.Errorf(http.StatusUnsupportedMediaType, "The content type %q is not supported. Use %s.FORMAT.v2+json for records, and %s for other requests.", given, vendorPrefix, defaultType)
	}
	return cmp.Or(format, formats.Binary), nil
}

// accepted returns the embedded formats in an Accept header, and whether it admits any response.
func accepted(header http.Header) (named []formats.Format, ok bool) {
	for mediaType := range strings.SplitSeq(strings.Join(header["Accept"], ","), ",") {
		mediaType = withoutParameters(mediaType)
		format, valid := embedded(mediaType)
		if valid && format != "" {
			named = append(named, format)
		}
		ok = ok || valid || slices.Contains([]string{"", "*/*", "application/*", "*/json"}, mediaType)
	}
	return named, ok
}

func negotiated(handle func(*wire.Request) error) func(*wire.Request) error {
	return func(r *wire.Request) error {
		if r.Header.Get("Accept") != "application/json" {
			r.MediaType = defaultType
		}
		if _, ok := accepted(r.Header); !ok {
			return wire.Errorf(http.StatusNotAcceptable, "The Accept header must admit %s.", defaultType)
		}
		return handle(r)
	}
}
