package broker_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

// storeUsage is what a store has seen from one node.
type storeUsage struct {
	puts, putBytes, getBytes int
	gets                     map[string]int // by object
}

// meteredStore counts the uploads and downloads of one node.
type meteredStore struct {
	object.Store
	mu    sync.Mutex
	usage storeUsage
}

// take returns the usage since the previous call.
func (s *meteredStore) take() storeUsage {
	s.mu.Lock()
	defer s.mu.Unlock()
	usage := s.usage
	s.usage = storeUsage{gets: map[string]int{}}
	return usage
}

func (s *meteredStore) Put(ctx context.Context, name string, parts ...[]byte) error {
	s.mu.Lock()
	s.usage.puts++
	s.usage.putBytes += len(slices.Concat(parts...))
	s.mu.Unlock()
	return s.Store.Put(ctx, name, parts...)
}

func (s *meteredStore) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	data, err := s.Store.Get(ctx, name, offset, length)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.usage.gets[name]++
	s.usage.getBytes += len(data)
	return data, err
}

// nineBrokers is a cluster in three racks, in which each broker leads a topic with each pair of followers.
type nineBrokers struct {
	*zoned
	replicas [][]int32 // of each topic
	clients  map[int32]*client
	needs    map[int32]int // the bytes that each broker has had to replicate
}

func newNineBrokers(z *zoned) *nineBrokers {
	c := &nineBrokers{zoned: z, clients: map[int32]*client{}, needs: map[int32]int{}}
	for leader := range int32(9) {
		c.clients[leader+1] = c.nodes[leader+1].client()
		for pair := range int32(9) {
			replicas := []int32{leader + 1, (leader+1)%3 + pair/3*3 + 1, (leader+2)%3 + pair%3*3 + 1}
			c.createLedBy(fmt.Sprint("t", len(c.replicas)), replicas, storePath)
			c.replicas = append(c.replicas, replicas)
		}
	}
	pass(time.Second)
	return c
}

// produce writes to all topics ten times per second, and waits for the followers.
func (c *nineBrokers) produce(seconds int) {
	for range 10 * seconds {
		for i, replicas := range c.replicas {
			data := records(c.t, batch.CodecNone, strings.Repeat("x", 500+i%4*500))
			code := kafka.ErrorCode(c.clients[replicas[0]].produce(fmt.Sprint("t", i), 0, 1, data).ErrorCode)
			if code != kafka.ErrNone {
				c.t.Fatalf("write to topic %d: %s", i, code)
			}
			for _, follower := range replicas[1:] {
				c.needs[follower] += len(data)
			}
		}
		pass(100 * time.Millisecond)
	}
	pass(time.Second)
}

// storeBytes returns the bytes of the references that all leaders have sent.
func (c *nineBrokers) storeBytes() (total int) {
	for id := range c.nodes { //det:ok sums
		for _, topic := range c.metrics(id).StorePath.Topics {
			total += int(topic.StoreBytes)
		}
	}
	return total
}

// Below level 5, a follower of version 0.5.0 may need the whole bundle, which has three times its bytes here.
func TestStorePathWithNineBrokers(t *testing.T) {
	for _, x := range []struct {
		level                int16
		factorMin, factorMax float64
	}{{int16(clusterlevel.Version05), 2.5, 3.5}, {int16(clusterlevel.Version06), 1, 2}} {
		t.Run(fmt.Sprint("level=", x.level), func(t *testing.T) {
			stores := map[int32]*meteredStore{}
			withZones(t, "abcabcabc", func(z *zoned) {
				c := newNineBrokers(z)
				for _, cl := range c.clients { //det:ok all are closed
					defer cl.conn.Close()
				}
				c.produce(2) // the followers probe the store
				measureNineBrokers(c, stores, x.factorMin, x.factorMax)
			}, func(c *cluster) {
				c.tuning.FirstLevel = x.level
				c.bundleStore = func(id int32) object.Store {
					stores[id] = &meteredStore{Store: c.store, usage: storeUsage{gets: map[string]int{}}}
					return stores[id]
				}
			})
		})
	}
}

func measureNineBrokers(c *nineBrokers, stores map[int32]*meteredStore, factorMin, factorMax float64) {
	const seconds = 5
	for _, s := range stores { //det:ok all are reset
		s.take()
	}
	clear(c.needs)
	referred := c.storeBytes()
	c.produce(seconds)
	referred = c.storeBytes() - referred
	var needed, puts, gets, uploaded, downloaded int
	for _, id := range slices.Sorted(maps.Keys(stores)) {
		usage := stores[id].take()
		factor := float64(usage.getBytes) / float64(c.needs[id])
		if factor < factorMin || factor > factorMax || usage.puts > 4*seconds+1 {
			c.t.Errorf("broker %d downloads %.2f times its bytes, and makes %d uploads", id, factor, usage.puts)
		}
		for name, requests := range usage.gets { //det:ok all are checked
			gets += requests
			if requests > 2 {
				c.t.Errorf("broker %d downloads %s with %d requests", id, name, requests)
			}
		}
		needed += c.needs[id]
		puts += usage.puts
		uploaded += usage.putBytes
		downloaded += usage.getBytes
	}
	if referred != needed {
		c.t.Errorf("%d of %d bytes have used the store", referred, needed)
	}
	c.t.Logf("downloads: %.2f times the needed bytes, %.1f per second; uploads: %.2f times, %.1f per second",
		float64(downloaded)/float64(needed), float64(gets)/seconds,
		float64(2*uploaded)/float64(needed), float64(puts)/seconds)
}
