package memlimit

import "testing"

const mib = 1 << 20

func TestShares(t *testing.T) {
	all := Budget{Services: 4, ServiceBytes: 512 * mib}
	for name, test := range map[string]struct {
		budget               Budget
		limit, node, service int64
		fits                 bool
	}{
		"no limit":          {all, None, None, 512 * mib, true},
		"no services":       {Budget{}, 1000 * mib, 900 * mib, 0, true},
		"ample":             {all, 10000 * mib, 6952 * mib, 512 * mib, true},
		"scarce":            {all, 2000 * mib, 900 * mib, 225 * mib, true},
		"tiny":              {all, 120 * 100 * 10000, 27000000, 32 * mib, false},
		"chosen":            {Budget{1, 600 * mib, true}, 1000 * mib, 300 * mib, 600 * mib, true},
		"chosen, too large": {Budget{4, 1 << 62, true}, 1000 * mib, 225 * mib, 1 << 62, false},
	} {
		b := test.budget
		if node, service, fits := b.Node(test.limit), b.Service(test.limit), b.Fits(test.limit); node != test.node || service != test.service || fits != test.fits {
			t.Errorf("%s: node %d, service %d, fits %t", name, node, service, fits)
		}
	}
}

func TestVictim(t *testing.T) {
	b := Budget{Services: 2, ServiceBytes: 512 * mib} // of 1000 MiB, the node gets 450 and each service 225
	for name, test := range map[string]struct {
		node, first, second int64
		want                int
	}{
		"a service borrows unused memory": {50, 20, 800, -1},
		"the node needs that memory":      {100, 20, 800, 1},
		"both exceed their shares":        {600, 300, 20, 0},
		"only the node exceeds its share": {890, 20, 20, -1},
	} {
		if got := b.Victim(1000*mib, test.node*mib, []int64{test.first * mib, test.second * mib}); got != test.want {
			t.Errorf("%s: got %d", name, got)
		}
	}
}
