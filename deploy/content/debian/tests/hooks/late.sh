#!/bin/sh
echo "it's m1" >/etc/motd
