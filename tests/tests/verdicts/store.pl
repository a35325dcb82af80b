# An HTTP server that keeps a set of numbers in files: /add/N and /get/N. Its arguments are its role and a sabotage.
use IO::Socket::INET;

my ($role, $sabotage) = @ARGV;
$SIG{TERM} = sub { kill SEGV => $$ if $sabotage eq 'crash in shutdown'; exit 0 };
unlink glob '/item-*' if $sabotage eq 'lost data';
my $listener = IO::Socket::INET->new(LocalPort => 80, Listen => 9, ReuseAddr => 1) or die $!;
if ($role eq 'spare' && $sabotage eq 'quiet exit') { sleep 2; exit 0 }
my $is_broken = $role eq 'new' && $sabotage eq 'bad release';
local $/ = "\r\n\r\n";
while (my $client = $listener->accept) {
    my ($verb, $n) = <$client> =~ m{/(add|get)/(\d+)};
    warn "Traceback (most recent call last):\n" if $sabotage eq 'traceback' || $role eq 'new';
    open my $file, '>', "/item-$n" if $verb eq 'add' && !$is_broken;
    my $status = -e "/item-$n" ? '200 OK' : '404 Not Found';
    print $client "HTTP/1.1 $status\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
}
