package uplink

import (
	"encoding/binary"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/net/memnet"
)

// A large response may take much longer than the timeout, as long as data keeps arriving.
func TestLargeResponseOverSlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := memnet.New(sysclock.New())
		ln, err := net.Listen(controllerAddr)
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		var responding sync.WaitGroup
		defer responding.Wait()
		conn, err := net.Dial(controllerAddr, time.Second, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		served, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer served.Close()
		resp := kmsg.NewPtrFetchSnapshotResponse()
		rt, rp := kmsg.NewFetchSnapshotResponseTopic(), kmsg.NewFetchSnapshotResponseTopicPartition()
		rp.Bytes = make([]byte, 8*readChunkBytes)
		rt.Partitions = append(rt.Partitions, rp)
		resp.Topics = append(resp.Topics, rt)
		responding.Go(func() {
			var length [4]byte
			_, _ = io.ReadFull(served, length[:])
			_, _ = io.CopyN(io.Discard, served, int64(binary.BigEndian.Uint32(length[:])))
			out := resp.AppendTo([]byte{0, 0, 0, 0, 0, 0, 0, 1, 0})
			binary.BigEndian.PutUint32(out, uint32(len(out)-4))
			for len(out) > 0 {
				time.Sleep(requestTimeout / 4) // simulated time: a slow link, with each chunk within the timeout
				n, err := served.Write(out[:min(len(out), readChunkBytes/2)])
				if err != nil {
					return
				}
				out = out[n:]
			}
		})
		got, err := newClient(conn).roundTrip(kmsg.NewPtrFetchSnapshotRequest(), requestTimeout)
		if err != nil {
			t.Fatal(err)
		}
		if n := len(got.(*kmsg.FetchSnapshotResponse).Topics[0].Partitions[0].Bytes); n != len(rp.Bytes) {
			t.Errorf("%d bytes arrived", n)
		}
	})
}
