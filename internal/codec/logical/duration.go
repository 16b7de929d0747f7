package logical

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// formatDuration returns the ISO 8601 text for an Avro duration, which holds months, days and
// milliseconds as little-endian unsigned integers.
func formatDuration(b []byte) string {
	part := func(n uint32, unit string) string {
		if n == 0 {
			return ""
		}
		return fmt.Sprint(n, unit)
	}
	ms := binary.LittleEndian.Uint32(b[8:])
	date := part(binary.LittleEndian.Uint32(b), "M") + part(binary.LittleEndian.Uint32(b[4:]), "D")
	if date != "" && ms == 0 {
		return "P" + date
	}
	text := "P" + date + "T" + part(ms/3_600_000, "H") + part(ms/60_000%60, "M")
	if ms %= 60_000; ms > 0 || strings.HasSuffix(text, "T") {
		text += strconv.FormatFloat(float64(ms)/1000, 'f', -1, 64) + "S"
	}
	return text
}

var durationPattern = regexp.MustCompile(`^P(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)W)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)(?:\.(\d+))?S)?)?$`)

func parseDuration(text string) ([]byte, error) {
	m := durationPattern.FindStringSubmatch(text)
	if m == nil || text == "P" || strings.HasSuffix(text, "T") {
		return nil, errors.New("use the ISO 8601 form P1M2DT3H4M5.678S")
	}
	fraction := strings.TrimRight(m[8], "0")
	if len(fraction) > 3 {
		return nil, errors.New("its seconds have more than 3 digits after the decimal point")
	}
	m[8] = (fraction + "000")[:3]
	var n [9]uint64
	for i := 1; i < len(m); i++ {
		n[i], _ = strconv.ParseUint(cmp.Or(m[i], "0"), 10, 33) // an overflow yields the maximum, which is rejected below
	}
	var b []byte
	for _, total := range []uint64{12*n[1] + n[2], 7*n[3] + n[4], 3_600_000*n[5] + 60_000*n[6] + 1000*n[7] + n[8]} {
		if total > math.MaxUint32 {
			return nil, fmt.Errorf("its months, days and milliseconds must each be at most %d", uint32(math.MaxUint32))
		}
		b = binary.LittleEndian.AppendUint32(b, uint32(total))
	}
	return b, nil
}
