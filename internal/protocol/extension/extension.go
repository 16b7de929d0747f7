// Package extension has the numbers and names of Moldau's extensions to Kafka's protocol and records.
//
// Its constants are generated from package table, which defines each extension. To add one, add a row
// there and run `go generate ./internal/protocol/extension/table`.
package extension

import "github.com/twmb/franz-go/pkg/kmsg"

// Lookup returns the value of a tagged field, and whether the field is present.
func Lookup(tags *kmsg.Tags, number uint32) (value []byte, ok bool) {
	tags.Each(func(key uint32, v []byte) {
		if key == number {
			value = v
			ok = true
		}
	})
	return value, ok
}

// Value returns the value of a tagged field, or nil if the field is absent.
func Value(tags *kmsg.Tags, number uint32) []byte {
	value, _ := Lookup(tags, number)
	return value
}

// Has reports whether a tagged field is present.
func Has(tags *kmsg.Tags, number uint32) bool {
	_, ok := Lookup(tags, number)
	return ok
}
