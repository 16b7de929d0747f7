// Package config implements "moldau config", which describes and alters topic
// configs, broker configs and log levels. It exports the flags that "moldau
// topic alter" shares.
package config
