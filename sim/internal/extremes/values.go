package extremes

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/base/invariant"
)

// Values returns values at and around the edges of a setting's range and type. It returns none for
// free text.
func Values(e *config.Entry) (valid, invalid []string) {
	for _, text := range candidates(e) {
		if _, err := e.Parse(text); err == nil {
			valid = append(valid, text)
		} else {
			invalid = append(invalid, text)
		}
	}
	return valid, invalid
}

func candidates(e *config.Entry) (list []string) {
	var named []string // by the description of the range
	if e.Valid != nil && strings.Contains(e.Valid.String(), "[") {
		named = strings.FieldsFunc(e.Valid.String(), func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune("[],", r) })
	}
	switch e.Type {
	case config.Boolean:
		return []string{"true", "false", "2"}
	case config.Double:
		list = append(named, "-1", "0", "0.01", "0.5", "1", "1e308", "NaN")
	case config.Short, config.Int, config.Long:
		list = []string{"100", "4000"}
		largest := map[config.Type]int64{config.Short: math.MaxInt16, config.Int: math.MaxInt32, config.Long: math.MaxInt64}[e.Type]
		for _, text := range append(named, "0", fmt.Sprint(largest)) {
			edge, ok := new(big.Int).SetString(text, 10)
			for step := int64(-1); ok && step <= 1; step++ {
				list = append(list, new(big.Int).Add(edge, big.NewInt(step)).String())
			}
		}
	default:
		list = named
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// Stretch returns a struct in which one of oneIn integer fields with a tag such as `range:"1,5"` has an
// edge of that range. The edges of a time.Duration have units.
func Stretch[T any](draw *rand.Rand, settings T, oneIn int) (stretched T, changes []string) {
	v := reflect.New(reflect.TypeOf(settings)).Elem()
	v.Set(reflect.ValueOf(settings))
	if v.Kind() != reflect.Struct {
		return settings, nil
	}
	for _, field := range reflect.VisibleFields(v.Type()) {
		tag, ok := field.Tag.Lookup("range")
		if !ok || draw.IntN(oneIn) > 0 {
			continue
		}
		edge := strings.Split(tag, ",")[draw.IntN(2)]
		n, err := strconv.ParseInt(edge, 10, 64)
		if err != nil {
			d, err := time.ParseDuration(edge)
			invariant.Check(err == nil, "range of %s: %v", field.Name, err)
			n = int64(d)
		}
		v.FieldByIndex(field.Index).SetInt(n)
		changes = append(changes, v.Type().Name()+"."+field.Name+"="+edge)
	}
	return v.Interface().(T), changes
}
