package api

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
)

const (
	// requestElementsMax is the maximum total number of array elements in one request. It allows a
	// Fetch of about 200,000 partitions.
	requestElementsMax = 500_000
	// otherRequestBytesMax is the maximum size of any request other than Produce.
	otherRequestBytesMax = 16 << 20
)

//go:generate go run gen_layouts.go

// layout describes the body of a request in an inclusive range of versions. The generated table layouts has
// every version that kmsg can decode. The rules decide which versions a listener accepts.
//
// shape is a sequence of these elements:
//
//	b h i l u  a field of 1, 2, 4, 8 or 16 bytes
//	s          a string
//	y          bytes or records
//	[x]        an array of x
//	?{x}       a nullable structure: a presence byte, followed by x unless the byte is negative
//	T          the tagged fields that end a structure
//	T<0:x;1:y> the same, with the shapes of the tags that kmsg decodes
type layout struct {
	key, from, to int16
	flexible      bool
	shape         string
}

// guard checks each request body against its layout before the body is decoded. Every array length
// must be backed by actual bytes, so that the decoder never allocates memory for a length that a
// client merely claims.
type guard struct {
	byKey map[int16][]layout
}

func newGuard() *guard {
	g := &guard{byKey: make(map[int16][]layout)}
	for _, l := range layouts {
		g.byKey[l.key] = append(g.byKey[l.key], l)
	}
	return g
}

// errMalformed is the error for a body that does not match the layout of its key and version.
type errMalformed struct{ text string }

func (e errMalformed) Error() string { return e.text }

// check walks body and counts its array elements and tagged fields. After an error the caller logs
// it and closes the connection, because the rest of the stream cannot be trusted. Trailing bytes
// are ignored, as in Kafka: librdkafka's Metadata request for all topics ends with three bytes that
// belong to no field.
func (g *guard) check(key, version int16, body []byte) (elements int, err error) {
	if len(body) > otherRequestBytesMax {
		return 0, errMalformed{fmt.Sprintf("request of %d bytes exceeds the limit of %d bytes for requests other than Produce", len(body), otherRequestBytesMax)}
	}
	for _, l := range g.byKey[key] {
		if version < l.from || version > l.to {
			continue
		}
		w := walker{r: newReader(body, l.flexible)}
		w.walk(l.shape)
		switch {
		case w.elements > requestElementsMax:
			return 0, errMalformed{fmt.Sprintf("more than %d array elements in one request", requestElementsMax)}
		case w.r.Bad():
			return 0, errMalformed{fmt.Sprintf("body of %d bytes is malformed or truncated", len(body))}
		}
		return w.elements, nil
	}
	return 0, errMalformed{fmt.Sprintf("version %d is not supported", version)}
}

// walker reads a body according to a shape. The shape, not the body, determines the recursion
// depth.
type walker struct {
	r        reader
	elements int
}

// walk consumes one structure of the given shape.
func (w *walker) walk(shape string) {
	for len(shape) > 0 && !w.r.Bad() {
		kind := shape[0]
		shape = shape[1:]
		switch kind {
		case 'b':
			w.r.Take(1)
		case 'h':
			w.r.Take(2)
		case 'i':
			w.r.Take(4)
		case 'l':
			w.r.Take(8)
		case 'u':
			w.r.Take(16)
		case 's':
			w.r.string()
		case 'y':
			w.r.bytes()
		case '[':
			var inner string
			inner, shape = cutBalanced(shape, '[', ']')
			w.array(inner)
		case '?':
			var inner string
			inner, shape = cutBalanced(shape[1:], '{', '}')
			if w.r.Int8() >= 0 {
				w.walk(inner)
			}
		case 'T':
			var known string
			if strings.HasPrefix(shape, "<") {
				known, shape = cutBalanced(shape[1:], '<', '>')
			}
			w.tags(known)
		}
	}
}

func (w *walker) array(inner string) {
	n := w.r.count(1)
	if n < 0 {
		return
	}
	if w.elements += n; w.elements > requestElementsMax {
		w.r.Fail(kafka.ErrShort)
	}
	for range n {
		if w.r.Bad() {
			return
		}
		w.walk(inner)
	}
}

// tags consumes tagged fields. known has the form "tag:shape;tag:shape".
func (w *walker) tags(known string) {
	n := int(w.r.Uvarint())
	if w.elements += n; n > tagsMax || w.elements > requestElementsMax {
		w.r.Fail(kafka.ErrShort)
	}
	for range n {
		if w.r.Bad() {
			return
		}
		tag := int(w.r.Uvarint())
		value := w.r.Take(int(w.r.Uvarint()))
		shape, ok := knownTag(known, tag)
		if !ok {
			continue
		}
		inner := walker{r: newReader(value, true), elements: w.elements}
		inner.walk(shape)
		w.elements = inner.elements
		if inner.r.Bad() || inner.r.Len() > 0 {
			w.r.Fail(kafka.ErrShort)
		}
	}
}

// knownTag finds the shape of a tag in "tag:shape;tag:shape".
func knownTag(known string, tag int) (string, bool) {
	for known != "" {
		number, rest, _ := strings.Cut(known, ":")
		end := topLevel(rest, ';')
		if n, _ := strconv.Atoi(number); n == tag { // the shapes are constants
			return rest[:end], true
		}
		known = strings.TrimPrefix(rest[end:], ";")
	}
	return "", false
}

// topLevel returns the index of the first sep outside all brackets, or len(s).
func topLevel(s string, sep byte) int {
	depth := 0
	for i := range len(s) {
		switch s[i] {
		case '[', '<', '{':
			depth++
		case ']', '>', '}':
			depth--
		case sep:
			if depth == 0 {
				return i
			}
		}
	}
	return len(s)
}

// cutBalanced splits s at the closing bracket that matches an opening bracket just before s.
func cutBalanced(s string, open, end byte) (inner, rest string) {
	depth := 1
	for i := range len(s) {
		switch s[i] {
		case open:
			depth++
		case end:
			if depth--; depth == 0 {
				return s[:i], s[i+1:]
			}
		}
	}
	return s, ""
}
