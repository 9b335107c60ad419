#!/bin/sh
# Installs the package `zkl` and its dependencies, at the versions in the lock file, into
# deploy/image/dist/zkl. That directory becomes /opt/zkl on a machine or in the image. It has no
# native code, so it runs on any architecture.
set -eu
umask 022
cd "$(dirname "$0")/.."
if [ $# -gt 0 ]; then
  echo 'usage: deploy/pack.sh, without arguments. It writes deploy/image/dist.' >&2
  exit 2
fi
[ -d node_modules ] || npm ci --include=dev

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
npm pack --ignore-scripts=false --loglevel=error --pack-destination "$work" >&2
tar -xzf "$work"/zkl-*.tgz -C "$work"
cp package-lock.json "$work/package"
(
  cd "$work/package"
  npm pkg delete workspaces devDependencies scripts
  npm install --omit=dev --ignore-scripts --prefer-offline --no-audit --no-fund --loglevel=error
  mkdir bin
  for program in zkl zkl-server; do
    chmod +x "tools/one-package/$program.js"
    ln -s "../tools/one-package/$program.js" "bin/$program"
  done
  chmod -R a+rX,go-w .
)
version=$("$work/package/bin/zkl-server" --version)

out=deploy/image/dist
rm -rf "$out"
# The Dockerfile copies this empty directory to /data.
mkdir -p "$out/data"
mv "$work/package" "$out/zkl"
echo "$version is in $out/zkl"
