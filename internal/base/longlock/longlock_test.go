package longlock_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/internal/base/longlock"
)

// TestTimeAdvancesWhileHeld checks that simulated time advances for the holder while others wait,
// and that the waiters get the lock one at a time in arrival order.
func TestTimeAdvancesWhileHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lock longlock.Lock
		var had []int
		const holders = 5
		for i := range holders {
			go func() {
				lock.Lock()
				defer lock.Unlock()
				before := slices.Clone(had)
				time.Sleep(time.Second) // simulated time for which the lock is held
				had = append(before, i)
			}()
			synctest.Wait()
		}
		if lock.TryLock() {
			t.Error("the lock was free while it was held")
		}
		time.Sleep(holders * time.Second) // simulated time until every goroutine has held it
		synctest.Wait()
		if !slices.Equal(had, []int{0, 1, 2, 3, 4}) {
			t.Errorf("it was had by %v", had)
		}
		if !lock.TryLock() {
			t.Error("the lock is still held after the last Unlock")
		}
	})
}
