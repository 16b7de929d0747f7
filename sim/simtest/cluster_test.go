package simtest_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/sim/simtest"
)

func TestInvalidConfig(t *testing.T) {
	for want, cfg := range map[string]simtest.Config{
		"invalid number of partitions 0 for topic t": {Topics: map[string]int{"t": 0}},
		`cannot create topic "a b"`:                  {Topics: map[string]int{"a b": 1}},
		"property listeners cannot be set":           {Properties: map[string]string{"listeners": "PLAINTEXT://x:1"}},
		"num.partitions":                             {Properties: map[string]string{"num.partitions": "many"}},
		"unknown broker property typo":               {Properties: map[string]string{"typo": "1"}},
		"invalid settle time":                        {Settle: -1},
		"must be host:port":                          {Listen: "127.0.0.1"},
		"with a port up to 65533":                    {Listen: "127.0.0.1:65534"},
		"set the advertised host":                    {Listen: "0.0.0.0:0"},
		"requires a listen address":                  {AdvertisedHost: "x"},

		"also set super.users": {Properties: map[string]string{"authorizer.class.name": "any"}},
		"has 3 brokers":        {Properties: map[string]string{"default.replication.factor": "4"}},
	} {
		synctest.Test(t, func(t *testing.T) { // the bubble also detects leaked goroutines
			_, err := simtest.Start(cfg)
			wantError(t, err, want)
		})
	}
}

func TestClusterIsReadyAndReplicated(t *testing.T) {
	bubbles(t, 1, func(t *testing.T, c *simtest.Cluster) {
		for broker := range int32(3) {
			if p := connect(t, c, broker+1, "c").partition(); p.Leader != 1 || len(p.ISR) != 3 {
				t.Errorf("broker %d reports %+v", broker+1, p)
			}
		}
		_, err := c.Dial("tcp", "elsewhere.invalid:9092")
		wantError(t, err, "no such broker")
	})
}

// A write without an acknowledgement must not shift the responses that follow it.
func TestWriteWithoutAcks(t *testing.T) {
	bubbles(t, 1, func(t *testing.T, c *simtest.Cluster) {
		producer, request := connect(t, c, 1, "p"), produceRequest(0)
		request.Version = 9
		for range 300 {
			_, err := producer.Write(kmsg.NewRequestFormatter().AppendRequest(nil, request, 0))
			must(t, err)
		}
		if offset, err := producer.produce(); err != nil || offset != 300 {
			t.Errorf("appended at %d: %v", offset, err)
		}
	})
}

// A consumer that polls without waiting must not stop the virtual clock. The fetch requests have no
// maximum wait time.
func TestBusyPollingAdvancesVirtualTime(t *testing.T) {
	bubbles(t, 1, func(t *testing.T, c *simtest.Cluster) {
		consumer := connect(t, c, 1, "c")
		advances := func() bool {
			began := time.Now()
			_, err := consumer.fetch()
			must(t, err)
			return time.Now().After(began)
		}
		if !advances() {
			t.Error("a fetch without records took no virtual time")
		}
		_, err := consumer.produce()
		must(t, err)
		if advances() {
			t.Error("a fetch with records was delayed")
		}
	})
}

func TestMalformedRequestClosesTheConnection(t *testing.T) {
	bubbles(t, 1, func(t *testing.T, c *simtest.Cluster) {
		for _, text := range []string{"GET ", "\x00\x00\x00\x00", "\x00\x00\x00\x0b\x00\x00\x00\x09\x00\x00\x00\x01\xff\xff\x7f"} {
			conn := connect(t, c, 1, "p")
			_, err := io.WriteString(conn, text)
			must(t, err)
			if _, err := conn.Read(make([]byte, 1)); err != io.EOF {
				t.Errorf("%q: %v", text, err)
			}
		}
	})
}
