// Package java reproduces the behavior of Java's standard library that is visible in the output of
// Kafka's tools: the iteration order of hash tables, the text of exceptions and lists, and
// the syntax of dates and durations.
package java

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/java/lang"
)

// DefaultCapacity is the initial capacity of a HashMap or HashSet that was created without one.
const DefaultCapacity = 16

// PartitionHash returns the hash code of Kafka's TopicPartition.
func PartitionHash(p adminclient.Partition) int32 { return 31*(31+p.Index) + lang.Hash(p.Topic) }

// Order returns the items in the iteration order of a HashMap with the given initial capacity, into
// which they were inserted in the given order. The items must be distinct. The result can differ
// from Java's if more than eight items share a bucket.
func Order[T any](items []T, capacity int, hash func(T) int32) []T {
	buckets := 1 << bits.Len(uint(max(capacity, 1)-1))
	for len(items) > buckets*3/4 {
		buckets *= 2
	}
	type entry struct {
		bucket uint32
		item   T
	}
	entries := make([]entry, len(items))
	for i, item := range items {
		h := uint32(hash(item))
		entries[i] = entry{(h ^ h>>16) & uint32(buckets-1), item}
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.bucket, b.bucket) })
	ordered := make([]T, len(items))
	for i, e := range entries {
		ordered[i] = e.item
	}
	return ordered
}

// Strings returns the distinct strings in the iteration order of a HashSet.
func Strings(items []string) []string { return Order(Distinct(items), DefaultCapacity, lang.Hash) }

// Ints returns the distinct integers in the iteration order of a HashSet.
func Ints(items []int32) []int32 {
	return Order(Distinct(items), DefaultCapacity, func(n int32) int32 { return n })
}

// Partitions returns the distinct partitions in the iteration order of a HashSet.
func Partitions(items []adminclient.Partition) []adminclient.Partition {
	return Order(Distinct(items), DefaultCapacity, PartitionHash)
}

// Distinct returns the first occurrence of each item.
func Distinct[T comparable](items []T) []T {
	distinct, _ := split(items)
	return distinct
}

// Duplicates returns each item that occurs more than once.
func Duplicates[T comparable](items []T) []T {
	_, duplicates := split(items)
	return duplicates
}

func split[T comparable](items []T) (distinct, duplicates []T) {
	seen := make(map[T]int, len(items))
	for _, item := range items {
		switch seen[item]++; seen[item] {
		case 1:
			distinct = append(distinct, item)
		case 2:
			duplicates = append(duplicates, item)
		}
	}
	return distinct, duplicates
}
