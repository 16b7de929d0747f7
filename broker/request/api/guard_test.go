package api

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/peer"
)

// fill sets every field of v to a value other than its default. Each array gets three elements and
// each structure gets an unknown tagged field. If null is true, nullable strings and structures stay null.
func fill(v reflect.Value, null bool) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(0x7172737475767778 >> (64 - v.Type().Bits()))
	case reflect.Uint8, reflect.Uint16:
		v.SetUint(0x7172 >> (16 - v.Type().Bits()))
	case reflect.Float64:
		v.SetFloat(1.1)
	case reflect.String:
		v.SetString("value")
	case reflect.Pointer:
		if !null {
			v.Set(reflect.New(v.Type().Elem()))
			fill(v.Elem(), null)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 3, 3))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			fill(v.Index(i), null)
		}
	case reflect.Struct:
		if tags, ok := v.Addr().Interface().(*kmsg.Tags); ok {
			tags.Set(100, []byte("unknown"))
			return
		}
		for i := range v.NumField() {
			fill(v.Field(i), null)
		}
	default:
		panic("cannot fill " + v.Type().String())
	}
}

// allocated counts the array elements and unknown tagged fields in a decoded request.
func allocated(v reflect.Value) (n int) {
	switch v.Kind() {
	case reflect.Pointer:
		return allocated(v.Elem())
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return 0
		}
		for i := range v.Len() {
			n += 1 + allocated(v.Index(i))
		}
	case reflect.Struct:
		if tags, ok := v.Addr().Interface().(*kmsg.Tags); ok {
			return tags.Len()
		}
		for i := range v.NumField() {
			n += allocated(v.Field(i))
		}
	}
	return n
}

// sample is an encoded request body.
type sample struct {
	name     string
	body     []byte
	elements int // allocated when kmsg decodes body
}

// samples encodes one version of a request with its defaults, with every field set, and with every
// field set except the nullable strings and structures.
func samples(t *testing.T, key, version int16) (all []sample) {
	t.Helper()
	for _, name := range []string{"default", "filled", "null"} {
		req := kmsg.RequestForKey(key)
		if name != "default" {
			fill(reflect.ValueOf(req).Elem(), name == "null")
		}
		req.SetVersion(version)
		body := req.AppendTo(nil)
		decoded := kmsg.RequestForKey(key)
		decoded.SetVersion(version)
		if err := decoded.ReadFrom(body); err != nil {
			t.Fatalf("%s v%d, %s: %v", kmsg.NameForKey(key), version, name, err)
		}
		all = append(all, sample{name, body, allocated(reflect.ValueOf(decoded))})
	}
	return all
}

// verify returns an error unless g accepts each sample, reads it to its last byte, and counts
// every element that the decoder allocates.
func verify(g *guard, key, version int16, all []sample) error {
	for _, s := range all {
		elements, err := g.check(key, version, s.body)
		if err != nil {
			return fmt.Errorf("%s request: %w", s.name, err)
		}
		// The guard also counts known tagged fields, so its total can be higher.
		if elements < s.elements {
			return fmt.Errorf("%s request: counted %d elements, but the decoder allocates %d", s.name, elements, s.elements)
		}
		// The guard ignores trailing bytes, so a layout that ends early shows only on a truncated body.
		if n := len(s.body); n > 0 {
			if _, err := g.check(key, version, s.body[:n-1]); err == nil {
				return fmt.Errorf("%s request: accepted without its last byte", s.name)
			}
		}
	}
	return nil
}

// The guard has the correct layout for every version of every request that kmsg can decode.
func TestLayoutsMatchKmsg(t *testing.T) {
	g := newGuard()
	for key := range int16(kmsg.MaxKey + 1) {
		req := kmsg.RequestForKey(key)
		if req == nil {
			continue
		}
		for version := range req.MaxVersion() + 1 {
			if err := verify(g, key, version, samples(t, key, version)); err != nil {
				t.Errorf("%s v%d: %v", kmsg.NameForKey(key), version, err)
			}
		}
	}
}

// The samples are thorough enough to detect a layout that omits any one field.
func TestSamplesDetectWrongLayouts(t *testing.T) {
	for _, l := range layouts {
		all := samples(t, l.key, l.to)
		for i, field := range l.shape {
			if !strings.ContainsRune("bhilusyT", field) || strings.HasPrefix(l.shape[i:], "T<") {
				continue
			}
			wrong := l
			wrong.shape = l.shape[:i] + l.shape[i+1:]
			if verify(&guard{byKey: map[int16][]layout{l.key: {wrong}}}, l.key, l.to, all) == nil {
				t.Errorf("%s v%d: %q passes instead of %q", kmsg.NameForKey(l.key), l.to, wrong.shape, l.shape)
			}
		}
	}
}

// Every version that a listener supports has a layout.
func TestSupportedVersionsHaveLayouts(t *testing.T) {
	for _, table := range []*ruleTable{brokerRules(), controllerRules()} {
		for _, key := range table.keys {
			for version := table.served[key].min; version <= table.served[key].max; version++ {
				if !slices.ContainsFunc(layouts[:], func(l layout) bool { return l.key == key && l.from <= version && version <= l.to }) {
					t.Errorf("%s v%d has no layout", kmsg.NameForKey(key), version)
				}
			}
		}
	}
}

func TestLayoutsAreCurrent(t *testing.T) {
	generator := exec.Command(peer.Program(t, "go"), "run", "gen_layouts.go", "-stdout")
	generator.Stderr = os.Stderr
	want, err := generator.Output()
	if err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile("layouts.go")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Error("layouts.go is out of date: run go generate ./broker/request/api")
	}
}

// An array length that is not backed by bytes is rejected, both at the top level and in a nested
// array.
func TestGuardRejectsClaimedCounts(t *testing.T) {
	g := newGuard()
	top := binary.BigEndian.AppendUint32(nil, 90_000_000)
	if _, err := g.check(3, 8, append(top, make([]byte, 100)...)); err == nil {
		t.Error("a Metadata request that claims 90 million topics was accepted")
	}
	nested := binary.BigEndian.AppendUint32(nil, 1)
	nested = append(nested, 0, 1, 'a')
	nested = binary.BigEndian.AppendUint32(nested, 1<<30)
	if _, err := g.check(23, 3, append([]byte{0, 0, 0, 0}, nested...)); err == nil {
		t.Error("an OffsetForLeaderEpoch request that claims a billion partitions was accepted")
	}
}
