'use strict';

/**
 * Returns the path of the binary, which is in a separate package for each platform.
 * @returns {string}
 */
function binaryPath() {
  if (process.env.MOLDAU_BINARY) return process.env.MOLDAU_BINARY;
  const platform = `${process.platform}-${process.arch}`;
  if (!/^(linux|darwin)-(x64|arm64)$/.test(platform)) {
    throw new Error(`moldau has no binary for ${platform}: it runs on Linux and macOS, on x64 and arm64`);
  }
  try {
    return require.resolve(`@moldau/${platform}/bin/moldau`);
  } catch (cause) {
    const remedy = `install moldau-${platform}-VERSION.tgz, and do not omit optional dependencies`;
    throw new Error(`the package @moldau/${platform} is missing: ${remedy}`, { cause });
  }
}

module.exports = { binaryPath };
