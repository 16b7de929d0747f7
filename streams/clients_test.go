package streams

import (
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// franz-go writes to a shared compression option. Only the race detector can fail this test for that.
func TestConcurrentClientsShareOptions(t *testing.T) {
	a := &App{cfg: Config{Brokers: []string{"127.0.0.1:1"}, Client: []kgo.Opt{kgo.ProducerBatchCompression(kgo.Lz4Compression())}}}
	a.cfg.Memory = NewMemory()
	var creating sync.WaitGroup
	for range 8 {
		creating.Go(func() {
			client, err := a.newClient()
			if err != nil {
				t.Error(err)
				return
			}
			client.Close()
		})
	}
	creating.Wait()
}
