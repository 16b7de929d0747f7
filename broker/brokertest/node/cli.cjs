#!/usr/bin/env node
// The command `moldau`. The binary replaces this process, and so receives its signals.
'use strict';

const { accessSync, constants } = require('node:fs');
const { binaryPath } = require('./binary.cjs');

try {
  const path = binaryPath();
  accessSync(path, constants.X_OK); // Node.js aborts if execve fails
  process.execve?.(path, ['moldau', ...process.argv.slice(2)]);
} catch (error) {
  console.error(`moldau: ${/** @type {Error} */ (error).message}`);
}
process.exitCode = 1;
