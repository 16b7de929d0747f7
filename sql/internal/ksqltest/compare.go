package ksqltest

import (
	"encoding/base64"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/schema/tree"
)

// A decoded key or value is nil, bool, int64, float64, decimal, string, []byte, []any or map[string]any.

// decimal is a number with a scale, like Java's BigDecimal.
type decimal struct {
	unscaled *big.Int
	scale    int
}

func parseDecimal(text string) (d decimal, ok bool) {
	mantissa, exponent, hasExponent := strings.Cut(strings.ToLower(text), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	shift, err := strconv.Atoi(exponent)
	d.unscaled, ok = new(big.Int).SetString(whole+fraction, 10)
	d.scale = len(fraction) - shift
	return d, ok && (err == nil || !hasExponent)
}

func (d decimal) equal(e decimal) bool { return d.scale == e.scale && d.unscaled.Cmp(e.unscaled) == 0 }

func (d decimal) rat() *big.Rat {
	r, _ := new(big.Rat).SetString(d.unscaled.String() + "e" + strconv.Itoa(-d.scale))
	return r
}

// String returns the number without an exponent.
func (d decimal) String() string { return d.rat().FloatString(max(d.scale, 0)) }

// MarshalJSON implements json.Marshaler, for messages.
func (d decimal) MarshalJSON() ([]byte, error) { return []byte(d.String()), nil }

// withScale returns the number with another scale, and whether it needs no rounding.
func (d decimal) withScale(scale int) (decimal, bool) {
	r := decimal{d.unscaled, d.scale - scale}.rat()
	return decimal{r.Num(), scale}, r.IsInt()
}

// bytes returns the unscaled number in two's complement.
func (d decimal) bytes() []byte {
	size := d.unscaled.BitLen()/8 + 1
	return new(big.Int).Mod(d.unscaled, new(big.Int).Lsh(big.NewInt(1), uint(8*size))).FillBytes(make([]byte, size))
}

func decimalFromBytes(b []byte, scale int) decimal {
	n := new(big.Int).SetBytes(b)
	if len(b) > 0 && b[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return decimal{n, scale}
}

// doubleTolerance is the difference up to which two doubles match.
const doubleTolerance = 1e-6

// matches reports whether a decoded value is the expected one. Decimals must have the same scale.
// Objects must have the same number of fields, whose names match as written or in upper case.
func matches(got any, want *tree.Value) bool {
	switch got := got.(type) {
	case nil:
		return want.Kind == tree.Null
	case bool:
		return want.Kind == tree.Bool && want.Text == strconv.FormatBool(got)
	case string:
		return want.Kind == tree.String && want.Text == got
	case []byte:
		return want.Kind == tree.String && want.Text == base64.StdEncoding.EncodeToString(got)
	case int64:
		d, ok := parseDecimal(want.Text)
		return want.Kind == tree.Number && ok && d.rat().Cmp(new(big.Rat).SetInt64(got)) == 0
	case float64:
		f, err := strconv.ParseFloat(want.Text, 64)
		return want.Kind == tree.Number && err == nil && math.Abs(f-got) < doubleTolerance
	case decimal:
		d, ok := parseDecimal(want.Text)
		return ok && (d.equal(got) || want.Kind == tree.Number && tree.IsInteger(want.Text) && got.scale < 0 && d.rat().Cmp(got.rat()) == 0)
	case []any:
		ok := want.Kind == tree.Array && len(got) == len(want.Members)
		for i := 0; ok && i < len(got); i++ {
			ok = matches(got[i], &want.Members[i].Value)
		}
		return ok
	case map[string]any:
		ok := want.Kind == tree.Object && len(got) == len(want.Members)
		for i := 0; ok && i < len(got); i++ {
			m := &want.Members[i]
			field := got[m.Name]
			if field == nil {
				field = got[strings.ToUpper(m.Name)]
			}
			ok = matches(field, &m.Value)
		}
		return ok
	}
	return false
}

// member returns the member of an object with a name in any case, or null.
func member(object *tree.Value, name string) *tree.Value {
	if exact := object.Get(name); exact != nil {
		return exact
	}
	for i := range object.Members {
		if strings.EqualFold(object.Members[i].Name, name) {
			return &object.Members[i].Value
		}
	}
	return null()
}

func null() *tree.Value { return &tree.Value{Kind: tree.Null, Text: "null"} }

func object(members ...tree.Member) tree.Value {
	return tree.Value{Kind: tree.Object, Members: members}
}

// entries converts an object to an array of keys and values.
func entries(v *tree.Value) *tree.Value {
	list := &tree.Value{Kind: tree.Array}
	for _, m := range v.Members {
		key := tree.Member{Name: "key", Value: tree.Value{Kind: tree.String, Text: m.Name}}
		list.Members = append(list.Members, tree.Member{Value: object(key, tree.Member{Name: "value", Value: m.Value})})
	}
	return list
}
