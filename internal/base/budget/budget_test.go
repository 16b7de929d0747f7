package budget

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime/debug"
	"testing"
	"testing/synctest"
)

const mib = 1 << 20

func TestGrantsNeverExceedThePool(t *testing.T) {
	b, rng := WithLimit(512*mib), rand.New(rand.NewPCG(1, 2))
	accounts, granted := make([]*Account, 50), make([]int, 50)
	for i := range accounts {
		accounts[i] = b.Open(Buffers)
	}
	for range 10_000 {
		i := rng.IntN(len(accounts))
		granted[i] = accounts[i].Fit(rng.IntN(1 << rng.IntN(30)))
		sum := 0
		for _, n := range granted {
			sum += n
		}
		if sum > 96*mib {
			t.Fatalf("%d bytes are granted", sum)
		}
	}
}

func TestBusyAccountsShareWhatIdleAccountsLeave(t *testing.T) {
	b := WithLimit(512 * mib)
	first, second, small := b.Open(Caches), b.Open(Caches), b.Open(Caches)
	if got := first.Fit(100 * mib); got != 64*mib {
		t.Errorf("an account alone gets %d", got)
	}
	var got [3]int
	for range 2 {
		got = [3]int{second.Fit(100 * mib), small.Fit(mib), first.Fit(100 * mib)}
	}
	if got != [3]int{30 * mib, 4 * mib, 30 * mib} {
		t.Errorf("the shares are %d", got)
	}
	second.Close()
	if got := first.Fit(100 * mib); got != 60*mib {
		t.Errorf("after another account is closed, the share is %d", got)
	}
}

func TestOnlyTheNeedThatDoesNotFitFails(t *testing.T) {
	b := WithLimit(512 * mib)
	first, second := b.Open(Buffers), b.Open(Buffers)
	if err := first.Need(192 * mib); err != nil || b.Size(Caches) != 16*mib {
		t.Errorf("%v, and the caches have %d bytes", err, b.Size(Caches))
	}
	if err := second.Need(65 * mib); !errors.Is(err, ErrExhausted) {
		t.Errorf("a need beyond the budget: %v", err)
	}
	first.Close()
	if err := second.Need(256 * mib); err != nil {
		t.Error(err)
	}
	if err := WithLimit(NoLimit).Open(Buffers).Need(2000 * mib); err != nil {
		t.Errorf("without a limit: %v", err)
	}
}

func TestBudgetFollowsTheMemoryLimit(t *testing.T) {
	b := New()
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1024 * mib))
	if got := b.Size(Caches); got != 128*mib {
		t.Errorf("the caches have %d bytes", got)
	}
}

func TestStepsWaitInOrderAndALargeStepRunsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := WithLimit(512 * mib)
		running := make(chan func(), 4)
		start := func(ctx context.Context, bytes int) {
			go func() {
				if release, err := b.Acquire(ctx, bytes); err == nil {
					running <- release
				}
			}()
			synctest.Wait()
		}
		canceled, cancel := context.WithCancel(t.Context())
		start(t.Context(), mib)
		start(canceled, 1000*mib)
		start(t.Context(), 1000*mib)
		start(t.Context(), mib)
		cancel()
		for step := range 3 {
			synctest.Wait()
			if len(running) != 1 {
				t.Fatalf("step %d: %d steps run", step, len(running))
			}
			(<-running)()
		}
		if b.acquired != 0 || len(b.waiting) != 0 {
			t.Errorf("%d bytes and %d waiters remain", b.acquired, len(b.waiting))
		}
	})
}

func TestClaimsAreGrantedInOrder(t *testing.T) {
	b := WithLimit(64 << 20) // overdrafts get 16 MiB
	expect := func(want string, claims ...*Claim) {
		t.Helper()
		got := ""
		for _, c := range claims {
			select {
			case <-c.Granted():
				got += "+"
			default:
				got += "-"
			}
		}
		if got != want {
			t.Fatalf("the granted claims are %s, want %s", got, want)
		}
	}
	first, ahead, huge := b.Claim(10<<20, Urgent), b.Claim(1<<20, Ahead), b.Claim(20<<20, Urgent)
	fits, next, small := b.Claim(3<<20, Urgent), b.Claim(4<<20, Urgent), b.Claim(1<<20, Urgent)
	expect("+--+--", first, ahead, huge, fits, next, small)
	first.Release()
	expect("+-++", ahead, huge, next, small)
	for _, c := range []*Claim{ahead, fits, next, small} {
		c.Release()
	}
	expect("+", huge)
}
