package node

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/internal/security/kerberos"
	"github.com/moldau/moldau/internal/security/kerberos/system"
)

// addKerberos reads the keytab of every listener that uses GSSAPI, and adds the Kerberos callbacks
// to s. Requests to the KDC end when ctx is done.
func addKerberos(ctx context.Context, s *broker.Security, cfg *config.Broker, logger *slog.Logger) error {
	acceptors, initiators := map[string]*kerberos.Acceptor{}, map[string]*kerberos.Initiator{}
	replays := &kerberos.ReplayCache{}
	for _, l := range cfg.Listeners {
		if login, _ := cfg.Login(l.Name); !l.SASL() || !slices.Contains(login.Mechanisms, sasl.GSSAPI) {
			continue
		}
		login, err := kerberosLogin(cfg, l.Name)
		if err == nil {
			acceptors[l.Name], err = kerberos.NewAcceptor(kerberos.AcceptorConfig{
				Host: system.Host(), Login: login, Replays: replays, OnReload: logKeytab(logger, l.Name),
				Rules: cfg.MechanismValue(l.Name, sasl.GSSAPI, "sasl.kerberos.principal.to.local.rules"),
			})
		}
		if err != nil {
			return fmt.Errorf("listener %s: %w", l.Name, err)
		}
	}
	for _, to := range []config.Between{cfg.ToBrokers(), cfg.ToControllers()} {
		if to.Mechanism != sasl.GSSAPI {
			continue
		}
		login, err := kerberosLogin(cfg, to.Listener)
		if err == nil {
			initiators[to.Listener], err = kerberos.NewInitiator(system.Host(), login)
		}
		if err != nil {
			return fmt.Errorf("connections to listener %s: %w", to.Listener, err)
		}
	}
	s.KerberosServer = func(listener string) sasl.Server { return acceptors[listener].NewServer() }
	s.KerberosClient = func(listener, host string) (sasl.Client, error) { return initiators[listener].NewClient(ctx, host) }
	return nil
}

func kerberosLogin(cfg *config.Broker, listener string) (kerberos.Login, error) {
	login, err := cfg.Login(listener)
	if err != nil {
		return kerberos.Login{}, err
	}
	return kerberos.ParseLogin(login.Kerberos, cfg.MechanismValue(listener, sasl.GSSAPI, "sasl.kerberos.service.name"))
}

func logKeytab(logger *slog.Logger, listener string) func(uint32, error) {
	return func(version uint32, err error) {
		if err != nil {
			logger.Warn("cannot reload the keytab; the previous keys remain in use", "listener", listener, "error", err)
		} else {
			logger.Info("keytab reloaded", "listener", listener, "key_version", version)
		}
	}
}
