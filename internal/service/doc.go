// Package service is the framework for the services that run alongside the broker, such as Schema
// Registry, Connect and the console. Each service is a separate process and an ordinary client of
// any Kafka cluster. The framework provides its settings, Kafka clients, an HTTP server,
// authentication and graceful shutdown.
//
// This package does not depend on any particular service or on the broker.
//
//	moldau NAME -b HOST:PORT            moldau start --with NAME
//	          │                                   │ the same binary as a child process
//	          ▼                                   ▼
//	Load(definition, properties) ──► Run(ctx, definition, settings, edges)
//	                                      │ listens; serves /healthz, /readyz, /metrics
//	                                      ▼
//	                         Definition.Run(ctx, host): Client, Serve, Ready
//
// # Adding a service
//
//  1. Create a top-level directory with a function that returns a Definition. It holds the name, a
//     one-line description, the port of the system that the service replaces, the settings, and
//     Run.
//  2. In Run, create Kafka clients with Host.Client. Call Host.RequireLevel before the first change
//     to the cluster, and Host.Ready when the service can handle requests.
//     Pass the routes to Host.Serve, which returns when ctx is canceled. TestToy shows a
//     complete service.
//  3. Add the Definition to the binary's list of services. That provides `moldau NAME` and `moldau
//     start --with NAME`.
//  4. Assign the directory a layer in internal/lint and describe it in docs/ARCHITECTURE.md.
//
// Use internal/client/kafkaclient/membership to elect a leader and internal/client/kafkaclient/statetopic to read state from a compacted
// topic. If the topic's reader fails, cancel the context of Serve with the error as its cause, and
// return the error. The service is then run again, and reads the topic from its start. Pass
// Host.Reloading to the reader, so that it waits for a missing topic instead of creating it.
//
// # Rules for services
//
//   - Get time, randomness and network access from the Host, so that the service can run in the
//     simulator. Set the timeouts of franz-go and net/http through their own options.
//   - ctx is canceled when the service is asked to stop. Life is canceled only when the process
//     dies, so a stopping service can still leave its groups. Clients from Host.Client use Life and
//     are closed after Run returns.
//   - Use Host.Peers for requests to other instances, and Host.HTTP for other systems.
//   - Decode a request once, with DecodeBody, and authorize the decoded value. Use Resources for the objects in
//     a state topic, so that callers need no access to that topic.
//   - Call Audit for each request that changes something, and add each route to
//     tests/security/testdata/routes.txt.
//   - Give a security setting of the replaced system the kind Unsupported if it is not enforced.
//   - Keep all durable state in topics. Any other state can be lost.
//   - Run returns nil after ctx is canceled, and leaves no goroutine running.
package service
