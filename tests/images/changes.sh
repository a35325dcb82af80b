# Makes the second layer of the image `debian`.
printf 'app:x:1234:1235::/home/app:/bin/sh\n' >>/etc/passwd
printf 'app:x:1235:\nextra:x:1236:other,app\n' >>/etc/group
install -d -o app -g app -m 2750 /srv/app
cd /srv/app
echo linked >one
ln one two
ln one /srv/three
ln -s ../../../../etc/passwd outside
mkfifo pipe
echo 'not UTF-8' >"$(printf 'caf\351')"
chown -h app:extra ./*
echo secret >secret && chmod 600 secret
install -m 4755 /usr/bin/id /usr/local/bin/id-of-root
# Whiteouts: a file, a directory, a directory with new content, and both changes of the type.
rm -r /etc/debian_version /usr/share/base-files /etc/skel /etc/profile.d /etc/issue
mkdir /etc/skel /etc/issue
touch /etc/skel/new /etc/issue/new /etc/profile.d
