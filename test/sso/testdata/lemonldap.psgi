# The portal of LemonLDAP::NG with its static files. A request for /remove-user removes a demonstration account.
use Lemonldap::NG::Portal::Main;
use Plack::App::File;
use Plack::Builder;

builder {
    mount '/static'      => Plack::App::File->new( root => '/usr/share/lemonldap-ng/portal/htdocs/static' )->to_app;
    mount '/remove-user' => sub {
        delete $Lemonldap::NG::Portal::UserDB::Demo::demoAccounts{dwho};
        return [ 200, [], [] ];
    };
    mount '/' => Lemonldap::NG::Portal::Main->run( {} );
};
