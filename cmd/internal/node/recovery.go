package node

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/user"
	"strconv"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/cmd/internal/node/logging"
	"github.com/moldau/moldau/disk/object/storeurl"
)

// RecoverQuorum runs broker.RecoverQuorum with the node's keys, credentials and audit log.
func (p *Process) RecoverQuorum(ctx context.Context, r broker.Recovery) (*broker.RecoveryPlan, error) {
	logger := slog.New(logging.NewHandler(p.Stderr, p.Config, p.Config.NewLogLevel()))
	for _, w := range p.Warnings {
		logger.Warn(w)
	}
	e, err := openEnvironment(ctx, p.Config, logger)
	if err != nil {
		return nil, err
	}
	defer e.close()
	if url := p.Config.StoreURL; url != "" && e.config.Store == nil { // a controller needs only the key ring
		e.config.Store, err = storeurl.Open(ctx, url)
		if err != nil {
			return nil, fmt.Errorf("invalid moldau.store.url: %w", err)
		}
	}
	r.Operator = "Local:" + strconv.Itoa(os.Getuid())
	if account, err := user.Current(); err == nil {
		r.Operator = "Local:" + account.Username
	}
	return broker.RecoverQuorum(ctx, e.config, r)
}
