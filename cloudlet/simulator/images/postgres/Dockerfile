# PostgreSQL for the lab, where the public image cannot be pulled: Debian's package behind the
# settings, paths and signals of the public one.
ARG BASE=debian:trixie-slim
FROM ${BASE}

# LLVM is left out in the same layer: it serves only the JIT, which a phone's memory rules out,
# and is four fifths of the size. perl and python belong to packaging scripts not used here.
RUN export DEBIAN_FRONTEND=noninteractive \
    && printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d \
    && mkdir -p /etc/postgresql-common/createcluster.d \
    && echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.d/lab.conf \
    && apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends postgresql-17 > /dev/null \
    && dpkg --purge --force-depends \
        $(dpkg-query -W -f '${Package}\n' 'libllvm*' 'libz3-*' 'libperl*' 'perl' 'perl-modules-*' \
            'locales' 'libc-l10n') > /dev/null 2>&1 \
    && rm -rf /usr/lib/postgresql/17/lib/bitcode /usr/lib/postgresql/17/lib/llvmjit* \
        /usr/share/doc /usr/share/man /usr/share/locale /usr/share/postgresql/*/man \
        /var/lib/apt/lists/* /var/cache/apt /var/lib/postgresql/17 /usr/sbin/policy-rc.d \
    && mkdir -p /var/lib/postgresql/data && chown postgres:postgres /var/lib/postgresql/data

ENV PATH=/usr/lib/postgresql/17/bin:$PATH PGDATA=/var/lib/postgresql/data LANG=C.UTF-8
LABEL cloudlet.lab.stand-in="PostgreSQL of Debian for docker.io/library/postgres:14-alpine"
COPY entrypoint.sh /usr/local/bin/docker-entrypoint.sh
VOLUME /var/lib/postgresql/data
EXPOSE 5432
# Fast shutdown: sessions end, nothing committed is lost, the next start needs no recovery.
STOPSIGNAL SIGINT
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["postgres"]
