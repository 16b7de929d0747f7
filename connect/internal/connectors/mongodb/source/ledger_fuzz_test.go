package source

import (
	"maps"
	"testing"
)

func FuzzLedger(f *testing.F) {
	sample := &ledger{entries: map[nameDigest]entry{}}
	sample.set("shop.orders", entry{state: pending})
	f.Add(sample.text().(string))
	f.Fuzz(func(t *testing.T, text string) {
		l, err := parseLedger(text)
		if err != nil {
			return
		}
		again, err := parseLedger(l.text().(string))
		if err != nil || again.scope != l.scope || again.filter != l.filter || !maps.Equal(again.entries, l.entries) {
			t.Errorf("%+v became %+v: %v", l, again, err)
		}
	})
}
