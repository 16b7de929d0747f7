package memlimit

// serviceBytesMin is the smallest share of a service. With less, an idle service would collect garbage
// continuously.
const serviceBytesMin = 32 << 20

// Budget divides the memory of a cgroup between a node and its services. The zero value gives everything
// to one process.
type Budget struct {
	Services int
	// ServiceBytes is the soft limit of each service if there is enough memory.
	ServiceBytes int64
	// Fixed means that the operator has chosen ServiceBytes, so it is never lowered.
	Fixed bool
}

// Total returns the part of a cgroup's limit that the processes may use together.
func Total(limit int64) int64 {
	if limit == None {
		return None
	}
	return limit / 100 * percent
}

// Service returns the soft limit of each service. The services together get at most half of the total.
func (b Budget) Service(limit int64) int64 {
	if b.Fixed || b.Services == 0 {
		return b.ServiceBytes
	}
	return min(b.ServiceBytes, max(Total(limit)/2/int64(b.Services), serviceBytesMin))
}

// Node returns the soft limit of the node. It is what the services leave, but at least a quarter of the total.
func (b Budget) Node(limit int64) int64 {
	total := Total(limit)
	if total == None {
		return None
	}
	return max(total-int64(b.Services)*min(b.Service(limit), total), total/4)
}

// Fits reports whether the soft limits add up to no more than the total.
func (b Budget) Fits(limit int64) bool {
	return limit == None || b.Services == 0 || b.Service(limit) <= (Total(limit)-b.Node(limit))/int64(b.Services)
}

// Victim returns the index of the service that must exit to keep the node alive, or -1. node and services
// are the amounts of memory in use. If only the node exceeds its share, no service is to blame.
func (b Budget) Victim(limit, node int64, services []int64) int {
	used, largest := node, -1
	for i, bytes := range services {
		used += bytes
		if largest < 0 || bytes > services[largest] {
			largest = i
		}
	}
	if largest < 0 || used <= Total(limit) || node > b.Node(limit) && services[largest] <= b.Service(limit) {
		return -1
	}
	return largest
}
