package controller

import (
	"bufio"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// clusterOf returns a cluster with the given number of brokers per rack. The first size is for
// brokers without a rack.
func clusterOf(sizes []int) (out []*metaimage.Broker, racks map[int32]int) {
	racks = map[int32]int{}
	for rack, size := range sizes {
		name := fmt.Sprint("r", rack)
		for range size {
			b := &metaimage.Broker{RegisterBroker: metarecord.RegisterBroker{BrokerID: int32(len(out))}}
			if rack > 0 {
				b.Rack = &name
			}
			racks[b.BrokerID] = rack
			out = append(out, b)
		}
	}
	return out, racks
}

// balance holds the number of replicas and preferred leaders per broker.
type balance struct{ replicas, leaders []int }

func placed(t *testing.T, p *placer, sizes []int, racks map[int32]int, partitions, factor int) balance {
	t.Helper()
	got := balance{make([]int, len(racks)), make([]int, len(racks))}
	for _, replicas := range p.place(partitions, factor) {
		inRack, seen := make([]int, len(sizes)), map[int32]bool{}
		for _, b := range replicas {
			got.replicas[b.BrokerID]++
			inRack[racks[b.BrokerID]]++
			seen[b.BrokerID] = true
		}
		got.leaders[replicas[0].BrokerID]++
		if len(seen) != factor {
			t.Fatalf("brokers %v of racks %v: %d replicas on %d brokers", sizes, racks, factor, len(seen))
		}
		for rack, n := range inRack {
			if n < sizes[rack] && n < slices.Max(inRack)-1 {
				t.Fatalf("racks of %v brokers have %v replicas of a partition", sizes, inRack)
			}
		}
	}
	return got
}

// unevenness returns the sum of squares, which is smallest when no replica can move to a less
// loaded broker and improve the balance.
func unevenness(n []int) (sum int) {
	for _, x := range n {
		sum += x * x
	}
	return sum
}

// With racks of equal size, the brokers' numbers of replicas and of preferred leaders differ by at
// most one.
func TestPlacementIsEven(t *testing.T) {
	for racks := 1; racks <= 4; racks++ {
		for each := 1; each <= 4; each++ {
			for factor := 1; factor <= min(5, racks*each); factor++ {
				for _, partitions := range []int{1, 7, 36, 6 * racks * each} {
					for seed := range uint64(5) {
						sizes := slices.Repeat([]int{each}, racks)
						brokers, in := clusterOf(sizes)
						got := placed(t, placerOf(brokers, nil, &rng{seed}), sizes, in, partitions, factor)
						for _, n := range [][]int{got.replicas, got.leaders} {
							if slices.Max(n) > slices.Min(n)+1 {
								t.Errorf("%d racks of %d, %d partitions of %d replicas, seed %d: %+v", racks, each, partitions, factor, seed, got)
							}
						}
					}
				}
			}
		}
	}
}

// Apache Kafka's placer is never more even than this one, even with racks of different sizes or
// brokers without a rack. kafka.txt holds Kafka's best results from many runs.
func TestPlacementIsAsEvenAsKafkas(t *testing.T) {
	file, err := os.Open("placement/kafka.txt")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		shape, numbers, _ := strings.Cut(lines.Text(), " ")
		var sizes []int
		for _, text := range strings.Split(shape, ",") {
			size, err := strconv.Atoi(text)
			if err != nil {
				t.Fatal(err)
			}
			sizes = append(sizes, size)
		}
		var partitions, factor, replicas, leaders int
		if _, err := fmt.Sscan(numbers, &partitions, &factor, &replicas, &leaders); err != nil {
			t.Fatal(err)
		}
		for seed := range uint64(5) {
			brokers, in := clusterOf(sizes)
			got := placed(t, placerOf(brokers, nil, &rng{seed}), sizes, in, partitions, factor)
			if unevenness(got.replicas) > replicas || unevenness(got.leaders) > leaders {
				t.Errorf("%s, seed %d: %+v is less even than Kafka's %d and %d", lines.Text(), seed, got, replicas, leaders)
			}
		}
	}
	if lines.Err() != nil {
		t.Fatal(lines.Err())
	}
}

// TestPlacementOnFencedBrokers checks that a fenced broker receives at most one replica of a
// partition, even if its rack has the fewest replicas.
func TestPlacementOnFencedBrokers(t *testing.T) {
	sizes := []int{0, 3, 1}
	for seed := range uint64(5) {
		brokers, in := clusterOf(sizes)
		got := placed(t, placerOf(brokers[:1], brokers[1:], &rng{seed}), sizes, in, 3, 4)
		if want := []int{3, 3, 3, 3}; !slices.Equal(got.replicas, want) {
			t.Errorf("seed %d: the brokers have %v replicas, want %v", seed, got.replicas, want)
		}
	}
}
