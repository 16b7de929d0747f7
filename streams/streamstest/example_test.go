package streamstest_test

import (
	"fmt"
	"log"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// A driver runs a topology without a broker. With the option Faults, its tasks crash and move, and a
// correct topology still writes each result once.
func Example() {
	b := streams.New("shouting")
	streams.MapValues(streams.From(b, "orders", streams.String{}, streams.String{}), strings.ToUpper).To("loud")
	topology, err := b.Build()
	if err != nil {
		log.Fatal(err)
	}

	d := streamstest.New(exampleT{}, topology, streamstest.Faults(7)) // a test passes its own t
	orders := streamstest.Input(d, "orders", streams.String{}, streams.String{})
	orders.Send("ann", "tea", time.Unix(1, 0))
	orders.Send("ann", "cake", time.Unix(2, 0))
	for _, r := range streamstest.Output(d, "loud", streams.String{}, streams.String{}).Read() {
		fmt.Println(r.Key, r.Value)
	}
	// Output:
	// ann TEA
	// ann CAKE
}

// exampleT implements the methods of testing.TB that the driver calls.
type exampleT struct{ testing.TB }

func (exampleT) Helper()                           {}
func (exampleT) Fatal(args ...any)                 { log.Panic(args...) }
func (exampleT) Fatalf(format string, args ...any) { log.Panicf(format, args...) }
