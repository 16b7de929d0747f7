package service

import (
	"testing"
	"time"

	"github.com/moldau/moldau/clock/manual"
)

func TestCachedPermissionsExpire(t *testing.T) {
	clock := manual.New()
	c := &Caller{clock: clock, cachedSince: clock.Mono(), operations: map[string]int32{"orders": 1}}
	c.describesCluster.Store(new(true))
	for _, cached := range []bool{true, false} {
		clock.Advance(600 * time.Millisecond)
		c.expirePermissions()
		if (c.operations != nil) != cached || (c.describesCluster.Load() != nil) != cached {
			t.Errorf("got %v, want cached permissions: %t", c.operations, cached)
		}
	}
}
