package produce

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// largeBytesMax exceeds the size of any record that a line can produce, including headers.
const largeBytesMax = lineLenMax + 16<<20

// lazyClient is a client that is created on first use. Most runs of the command never need it.
type lazyClient struct {
	open   func(context.Context) (*kgo.Client, error)
	client *kgo.Client // nil before the first use
}

func (l *lazyClient) get(ctx context.Context) (_ *kgo.Client, err error) {
	if l.client == nil {
		l.client, err = l.open(ctx)
	}
	return l.client, err
}

func (l *lazyClient) close() {
	if l.client != nil {
		l.client.Close()
	}
}
