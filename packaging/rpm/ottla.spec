# Packs the tree that scripts/release has installed in ottla_root.

# The program is finished, and may be of another architecture.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
# One commit gives the same bytes on every machine.
%global _buildhost localhost
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global _binary_payload w6.xzdio

Name: ottla
Version: %{ottla_version}
Release: 1
Summary: Message broker that speaks Kafka's wire protocol
License: Apache-2.0
# The libraries have other package names on each distribution.
Requires: libssl.so.3()(64bit)
Requires(pre): /usr/sbin/useradd
Recommends: ca-certificates libcurl.so.4()(64bit) libexpat.so.1()(64bit)
Recommends: libgssapi_krb5.so.2()(64bit)
Conflicts: confluent-kafka confluent-server

%description
Ottla is one small process without a JVM that stock Kafka clients use
unchanged. The package includes Kafka's command-line tools, a web console and
a systemd service.

%install
mkdir -p "%{buildroot}/var/lib/ottla"
cp -R "%{ottla_root}/." "%{buildroot}"
gzip -9nr "%{buildroot}/usr/share/man"
mkdir -p "%{buildroot}/usr/share/licenses/ottla"
cd "%{buildroot}/usr/share/doc/ottla"
mv LICENSE NOTICES.txt ../../licenses/ottla

%pre
getent passwd ottla >/dev/null ||
  useradd --system --user-group --comment "Ottla broker" --home-dir /var/lib/ottla \
    --shell /usr/sbin/nologin ottla

%post
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload && systemctl try-restart ottla.service || true
fi

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  systemctl disable --now ottla.service || true
fi

%files
%dir /etc/ottla
%config(noreplace) /etc/ottla/server.properties
/usr/bin/*
/usr/lib/systemd/system/ottla.service
/usr/lib/sysusers.d/ottla.conf
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/ottla.fish
/usr/share/zsh/site-functions/_ottla
/usr/share/doc/ottla
%license /usr/share/licenses/ottla
/usr/share/man/man*/*
/usr/share/ottla
%dir %attr(750, ottla, ottla) /var/lib/ottla
