// Package cub implements the readiness checks of Confluent's cub, which Compose files use to wait for
// a cluster or a service.
package cub

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/httpclient"
)

const (
	retryAfter       = 200 * time.Millisecond
	attemptTimeout   = 5 * time.Second
	responseBytesMax = 64 << 10
)

const help = `Wait until a cluster or a service is ready.

Usage:
  cub kafka-ready -b HOST:PORT,... [-c FILE] [-s PROTOCOL] BROKERS SECONDS
  cub sr-ready|connect-ready|ksql-server-ready|kr-ready HOST PORT SECONDS [--secure] [--ignore_cert] [--username USER --password PASSWORD]`

// Tool returns cub.
func Tool() tool.Tool {
	return tool.Tool{Name: "cub", Summary: "Wait until a cluster, a Schema Registry or a Connect worker is ready.", Run: run}
}

func run(c *tool.Call) (err error) {
	flags := pflag.NewFlagSet("cub", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Usage = func() {}
	switch action := append(c.Args[:len(c.Args):len(c.Args)], "")[0]; action {
	case "kafka-ready":
		err = kafkaReady(c, flags)
	case "sr-ready":
		err = serviceReady(c, flags, "/config", "compatibilityLevel")
	case "connect-ready":
		err = serviceReady(c, flags, "/", "version")
	case "ksql-server-ready":
		err = serviceReady(c, flags, "/info", "Ksql")
	case "kr-ready":
		err = serviceReady(c, flags, "/topics", "[")
	case "-h", "--help":
		err = pflag.ErrHelp
	default:
		err = options.Errorf("the action %q is not supported", action)
	}
	if errors.Is(err, pflag.ErrHelp) {
		c.Println(help)
		return nil
	}
	return err
}

// parse parses the options and count other arguments, of which the last is the timeout in seconds.
func parse(c *tool.Call, flags *pflag.FlagSet, count int) (time.Duration, error) {
	if err := flags.Parse(c.Args[1:]); errors.Is(err, pflag.ErrHelp) {
		return 0, err
	} else if err != nil {
		return 0, options.Errorf("%v", err)
	}
	if flags.NArg() != count {
		return 0, options.Errorf("%s requires %d arguments, but got %d", c.Args[0], count, flags.NArg())
	}
	seconds, err := strconv.ParseUint(flags.Arg(count-1), 10, 31)
	return time.Duration(seconds) * time.Second, options.Reject(err != nil, "invalid timeout %q: must be a number of seconds", flags.Arg(count-1))
}

// await calls check until it succeeds or the timeout has passed.
func await(timeout time.Duration, check func() error) error {
	for deadline := time.Now().Add(timeout); ; time.Sleep(retryAfter) { // a starting server sends no notification, so poll
		err := check()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("not ready after %s: %w", timeout, err)
		}
	}
}

func kafkaReady(c *tool.Call, flags *pflag.FlagSet) error {
	list, zookeeper := flags.StringP("bootstrap_broker_list", "b", "", ""), flags.StringP("zookeeper_connect", "z", "", "")
	file, protocol := flags.StringP("config", "c", "", ""), flags.StringP("security-protocol", "s", "", "")
	timeout, err := parse(c, flags, 2)
	if err != nil {
		return err
	}
	expected, err := strconv.Atoi(flags.Arg(0))
	switch {
	case err != nil:
		return options.Errorf("invalid number of brokers %q", flags.Arg(0))
	case *zookeeper != "" || *list == "":
		return options.Errorf("-b is required, and -z is not supported")
	}
	p, err := tool.LoadProperties(*file)
	if err != nil {
		return err
	}
	if *protocol != "" && p["security.protocol"] == "" {
		p["security.protocol"] = *protocol
	}
	attempt := max(min(timeout, attemptTimeout), time.Second)
	cfg := adminclient.Config{ClientID: "cub", Timeout: attempt, RequestTimeout: attempt}
	if cfg.Seeds, err = tool.ParseSeeds(*list); err != nil {
		return err
	}
	if cfg.Connector, err = c.Connector(cfg.Seeds, p, attempt); err != nil {
		return err
	}
	return await(timeout, func() error {
		client := adminclient.New(cfg)
		defer client.Close()
		cluster, err := client.Cluster()
		if err == nil && len(cluster.Nodes) < expected {
			return fmt.Errorf("expected %d brokers but found only %d", expected, len(cluster.Nodes))
		}
		return err
	})
}

// serviceReady waits until a GET request for path succeeds with a response that contains text.
func serviceReady(c *tool.Call, flags *pflag.FlagSet, path, text string) error {
	secure, ignoreCert := flags.Bool("secure", false, ""), flags.Bool("ignore_cert", false, "")
	user, password := flags.String("username", "", ""), flags.String("password", "", "")
	timeout, err := parse(c, flags, 3)
	if err != nil {
		return err
	}
	scheme := "http://"
	if *secure {
		scheme = "https://"
	}
	req, err := http.NewRequestWithContext(context.Background(), http.MethodGet, scheme+net.JoinHostPort(flags.Arg(0), flags.Arg(1))+path, nil)
	if err != nil {
		return err
	}
	if *user != "" {
		req.SetBasicAuth(*user, *password)
	}
	client := httpclient.New(httpclient.Options{
		Direct: true, TLS: &tls.Config{InsecureSkipVerify: *ignoreCert}, Redirects: httpclient.FollowReads,
		Timeout: attemptTimeout, NoKeepAlive: true,
	})
	return await(timeout, func() error {
		resp, err := client.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(io.LimitReader(resp.Body, responseBytesMax))
		if err == nil && (resp.StatusCode/100 != 2 || !strings.Contains(string(body), text)) {
			return fmt.Errorf("unexpected response from %s: %s", req.URL, resp.Status)
		}
		return err
	})
}
