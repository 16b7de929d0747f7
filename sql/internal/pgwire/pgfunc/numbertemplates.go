package pgfunc

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

var numberPattern = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(FM|fm)?(\$?)(S?)([90](?:[90,G]*[90])?)(?:[.D](0*)(9*))?(S|MI|PR|TH|th)?( ?%)?$`)
})

// numberTemplate is a template that consists of digits, separators, a sign, a leading $ and a trailing %.
type numberTemplate struct {
	compact        bool
	prefix, suffix string
	whole          string // the digits and separators before the point
	zeros, scale   int    // the digits after the point that FM keeps, and all of them
	marker         string // for the sign or the ordinal number: S, MI, PR, TH, th or ""
	leadingSign    bool
}

func parseNumberTemplate(template string) numberTemplate {
	part := numberPattern().FindStringSubmatch(template)
	endsWithPoint := part != nil && part[5]+part[6] == "" && strings.ContainsAny(template, ".D") // PostgreSQL then omits the rest
	if part == nil || part[3] != "" && part[7] != "" || strings.EqualFold(part[7], "th") && part[5]+part[6] != "" || endsWithPoint {
		unsupportedTemplate(template)
	}
	return numberTemplate{
		compact: part[1] != "", prefix: part[2], leadingSign: part[3] != "", whole: part[4], zeros: len(part[5]), scale: len(part[5]) + len(part[6]), marker: part[7], suffix: part[8],
	}
}

// formatFloat rounds the binary value, as PostgreSQL does.
func formatFloat(f float64, of pg.Type, template string) string {
	t, significantMax := parseNumberTemplate(template), 15
	if of == pg.Float4 && t.scale > 0 {
		significantMax = 6
	}
	require(!math.IsNaN(f) && len(strconv.FormatFloat(math.Abs(f), 'f', 0, 64))+t.scale <= significantMax, "the template shows more digits than the float has: cast it to numeric")
	return t.signed(pg.ParseDecimal(strconv.FormatFloat(f, 'f', t.scale, 64)), math.Signbit(f))
}

func (t numberTemplate) format(d pg.Decimal) string {
	d = d.Round(t.scale)
	return t.signed(d, d.Sign() < 0)
}

// signed formats a number that has the scale of the template.
func (t numberTemplate) signed(d pg.Decimal, negative bool) string {
	digits, fraction, _ := strings.Cut(absolute(d).String(), ".")
	if digits == "0" && t.scale > 0 {
		digits = ""
	}
	if places := strings.Count(t.whole, "9") + strings.Count(t.whole, "0"); len(digits) > places {
		digits, fraction = strings.Repeat("#", places), strings.Repeat("#", t.scale)
	}
	overflows, whole := strings.HasPrefix(digits, "#"), t.digits(digits)
	if t.compact {
		fraction = fraction[:t.zeros] + strings.TrimRight(fraction[t.zeros:], "0")
	}
	if whole == "" && fraction == "" {
		whole = "0"
	}
	before, after := t.signs(negative)
	if !negative && !overflows && strings.EqualFold(t.marker, "th") {
		last, _ := strconv.ParseInt(digits[max(0, len(digits)-2):], 10, 64)
		after = ordinal(last, t.marker)
	}
	text := repeat(" ", int64(len(t.whole)-len(whole))) + before + whole
	if t.scale > 0 {
		text += "." + fraction
	}
	if text += after; t.compact {
		text = strings.Trim(text, " ")
	}
	return t.prefix + text + t.suffix
}

// digits places digits in the template before the point, from the right.
func (t numberTemplate) digits(digits string) string {
	zeros := strings.IndexByte(t.whole+"0", '0')
	var whole []byte
	for i := len(t.whole) - 1; i >= 0 && (digits != "" || i >= zeros); i-- {
		next := byte('0')
		if t.whole[i] == ',' || t.whole[i] == 'G' {
			next = ','
		} else if digits != "" {
			digits, next = digits[:len(digits)-1], digits[len(digits)-1]
		}
		whole = append([]byte{next}, whole...)
	}
	return string(whole)
}

// signs returns the texts before and after a number.
func (t numberTemplate) signs(negative bool) (before, after string) {
	choose := func(minus, plus string) string {
		if negative {
			return minus
		}
		return plus
	}
	switch {
	case t.leadingSign:
		return choose("-", "+"), ""
	case t.marker == "S":
		return "", choose("-", "+")
	case t.marker == "MI":
		return "", choose("-", " ")
	case t.marker == "PR":
		return choose("<", " "), choose(">", " ")
	}
	return choose("-", " "), ""
}
