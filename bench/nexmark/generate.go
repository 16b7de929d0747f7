package nexmark

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/base/sleep"
)

// The default parameters of Nexmark's generator. Each round of 50 events has one person, three
// auctions and 46 bids.
const (
	round, auctionsPerRound = 50, 3
	eventsPerMs             = 10
	firstID                 = 1000
	activeAuctions          = 100
	activePersons           = 1000
	lead                    = 10  // how many ids that do not exist yet an event may refer to
	hotEvery                = 100 // the distance between hot ids
	channels, sideRows      = 10_000, 10_000
)

const (
	firstMs = 1_767_268_800_000 // noon, UTC
	// closingID identifies the events that follow the others by minutes, and that close all windows.
	// The comparison ignores the results that contain it.
	closingID = 999_999_999_999
)

// liveStepMs is the interval at which a live load writes its events.
const liveStepMs = 10

func inputTopics(input string) []string {
	return []string{input + "-person", input + "-auction", input + "-bid", input + "-side"}
}

// generator produces events with Nexmark's distributions and sizes. No string contains a comma or
// a character that JSON escapes.
type generator struct {
	*rand.Rand
	letters string
	urls    []string
}

func newGenerator() *generator {
	g := &generator{Rand: rand.New(rand.NewPCG(1, 1))}
	letters := make([]byte, 1<<20)
	for i := range letters {
		letters[i] = byte('a' + g.IntN(26))
	}
	g.letters = string(letters)
	for i := range channels {
		url := fmt.Sprintf("https://www.nexmark.com/%s/%s/%s/item.htm?query=1", g.text(3, 5), g.text(3, 5), g.text(3, 5))
		if i >= 4 && g.IntN(10) > 0 {
			url += fmt.Sprint("&channel_id=", g.Int32())
		}
		g.urls = append(g.urls, url)
	}
	return g
}

// text returns a string with from <= length < to.
func (g *generator) text(from, to int) string {
	return g.letters[g.IntN(len(g.letters)-to):][:from+g.IntN(to-from)]
}

func (g *generator) extra(average int) string { return g.text(average*4/5, average*6/5) }

func (g *generator) one(list ...string) string { return list[g.IntN(len(list))] }

func (g *generator) price() int64 { return int64(math.Round(math.Pow(10, g.Float64()*6) * 100)) }

// recent returns one of the active ids up to last, or the hot id in all but one of ratio cases.
func (g *generator) recent(last, active, ratio int64) int64 {
	if g.Int64N(ratio) > 0 {
		return firstID + last/hotEvery*hotEvery
	}
	first := max(0, last-active)
	return firstID + first + g.Int64N(last-first+1+lead)
}

func (g *generator) person(id, ms int64) []byte {
	return fmt.Appendf(nil, `{"id":%d,"name":"%s %s","emailAddress":"%s@%s.com","creditCard":"%04d %04d %04d %04d","city":"%s","state":"%s","dateTime":%d,"extra":"%s"}`,
		id, g.text(4, 7), g.text(5, 8), g.text(3, 7), g.text(3, 5), g.IntN(1e4), g.IntN(1e4), g.IntN(1e4), g.IntN(1e4),
		g.one("Phoenix", "Los Angeles", "Boise", "Portland", "Seattle", "Cheyenne"), g.one("AZ", "CA", "ID", "OR", "WA", "WY"), ms, g.extra(140))
}

func (g *generator) auction(id, seller, ms int64) []byte {
	const lengthMsMax = 2 * activeAuctions * round / auctionsPerRound / eventsPerMs
	initial := g.price()
	return fmt.Appendf(nil, `{"id":%d,"itemName":"%s","description":"%s","initialBid":%d,"reserve":%d,"dateTime":%d,"expires":%d,"seller":%d,"category":%d,"extra":"%s"}`,
		id, g.text(3, 20), g.text(3, 100), initial, initial+g.price(), ms, ms+1+g.Int64N(lengthMsMax), seller, 10+g.IntN(5), g.extra(390))
}

func (g *generator) bid(auction, bidder, ms int64) []byte {
	i := 4 + g.IntN(channels-4)
	channel := fmt.Sprint("channel-", i)
	if g.IntN(2) > 0 {
		i %= 4
		channel = [...]string{"Google", "Facebook", "Baidu", "Apple"}[i]
	}
	return fmt.Appendf(nil, `{"auction":%d,"bidder":%d,"price":%d,"channel":"%s","url":"%s","dateTime":%d,"extra":"%s"}`,
		auction, bidder, g.price(), channel, g.urls[i], ms, g.extra(68))
}

// generate writes n events to the topics of an input. The client must accept their partitions.
func (v Variant) generate(ctx context.Context, cl *kgo.Client, input string, n int64) error {
	var failed error
	hash, turns := kgo.StickyKeyPartitioner(nil).ForTopic(input), map[string]int32{}
	write := func(kind string, ms int64, key, value []byte) {
		r := &kgo.Record{Topic: input + "-" + kind, Partition: turns[kind] % v.Partitions, Key: key, Value: value, Timestamp: time.UnixMilli(ms)}
		turns[kind]++
		if key != nil {
			r.Partition = int32(hash.Partition(r, int(v.Partitions)))
		}
		cl.Produce(ctx, r, func(_ *kgo.Record, err error) {
			if err != nil {
				failed = err // callbacks run sequentially
			}
		})
	}
	for i := range uint64(sideRows) {
		write("side", firstMs-1, binary.BigEndian.AppendUint64(nil, i), fmt.Appendf(nil, `{"val":"%d"}`, i))
	}
	g, began := newGenerator(), time.Now()
	for i := range n {
		if v.Live && i%(eventsPerMs*liveStepMs) == 0 {
			if err := sleep.For(ctx, time.Until(began.Add(time.Duration(i/eventsPerMs)*time.Millisecond))); err != nil {
				return err
			}
		}
		ms, person, at := firstMs+i/eventsPerMs, i/round, i%round
		auction := person*auctionsPerRound + min(at, auctionsPerRound) - 1
		switch {
		case at == 0:
			write("person", ms, nil, g.person(firstID+person, ms))
		case at <= auctionsPerRound:
			write("auction", ms, nil, g.auction(firstID+auction, g.recent(person, activePersons, 4), ms))
		default:
			write("bid", ms, nil, g.bid(g.recent(auction, activeAuctions, 2), g.recent(person, activePersons, 4)+1, ms))
		}
	}
	for minutes := range int64(2) { // q5 has two levels of windows
		ms := firstMs + n/eventsPerMs + (minutes+1)*60_000
		for range v.Partitions {
			write("person", ms, nil, g.person(closingID, ms))
			write("auction", ms, nil, g.auction(closingID, closingID, ms))
			write("bid", ms, nil, g.bid(closingID, closingID, ms))
		}
	}
	return errors.Join(cl.Flush(ctx), failed)
}

// createTopics creates topics that keep records with any timestamp.
func createTopics(ctx context.Context, cl *kgo.Client, partitions int32, topics ...string) error {
	created, err := kadm.NewClient(cl).CreateTopics(ctx, partitions, 1, map[string]*string{"retention.ms": new("-1")}, topics...)
	return errors.Join(err, created.Error())
}
