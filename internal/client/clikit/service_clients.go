package clikit

import (
	"time"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
)

// workerTimeout is the minimum timeout of a request to a worker, which may contact a database before it responds.
const workerTimeout = 30 * time.Second

// RegistryClient returns a client for the registry. address is the value of RegistryFlag.
func (a *App) RegistryClient(address string) (*registryclient.Client, error) {
	endpoint, err := RegistryFlag().endpoint(a, "the registry", address, a.Timeout)
	if err != nil {
		return nil, err
	}
	return &registryclient.Client{Endpoint: endpoint}, nil
}

// ConnectClient returns a client for the Connect worker. address is the value of ConnectFlag.
func (a *App) ConnectClient(address string) (*connectclient.Client, error) {
	endpoint, err := ConnectFlag().endpoint(a, "the worker", address, max(a.Timeout, workerTimeout))
	if err != nil {
		return nil, err
	}
	return connectclient.New(endpoint, sysclock.New(), a.Timeout), nil
}

func (f ServiceFlag) endpoint(a *App, name, address string, timeout time.Duration) (jsonapi.Endpoint, error) {
	u, client, err := f.Client(a, address, timeout)
	if err != nil {
		return jsonapi.Endpoint{}, err
	}
	return jsonapi.Endpoint{
		Name: name + " at " + u.String(), URL: u.String(), HTTP: client,
		Unreachable: func(cause error) error { return Unreachable(name, u, cause) },
	}, nil
}
