package controller

import (
	"fmt"
	"testing"
)

// BenchmarkRestart2000 measures the restart of a killed broker with 2,000 single-partition topics.
func BenchmarkRestart2000(b *testing.B) {
	s := newSimple(b)
	for i := range 2000 {
		s.create(fmt.Sprint("topic", i), 1)
	}
	inc := byte(2)
	b.ReportAllocs()
	for b.Loop() {
		inc++
		if inc == 0 {
			inc = 1
		}
		s.register(inc)
		s.heartbeat()
	}
}

func BenchmarkHeartbeat(b *testing.B) {
	s := newSimple(b)
	for i := range 2000 {
		s.create(fmt.Sprint("topic", i), 1)
	}
	b.ReportAllocs()
	for b.Loop() {
		s.heartbeat()
	}
}
